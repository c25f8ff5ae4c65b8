/* What the machine's frame does with its paged rows (paged.h). Private to broker/machine. Loop
 * thread only, except where it says otherwise. */
#ifndef BROKER_MACHINE_PAGED_PAGED_LIFE_H
#define BROKER_MACHINE_PAGED_PAGED_LIFE_H

#include "broker/machine/machine.h"

struct paged;

struct paged *paged_open(void);
/* After all fetches are freed. */
void paged_close(struct paged *paged);
/* The store has no paged row, so no read misses until one is evicted. Before any other call. */
void paged_know_empty(struct paged *paged);
/* Nothing is evicted between these two. */
void paged_apply_begin(struct paged *paged);
void paged_apply_end(struct paged *paged);
void paged_checkpoint(struct paged *paged, struct kv_batch *batch);
void paged_checkpoint_written(struct paged *paged);

struct paged_hash;

/* Captures the present rows; entries may be applied while the hash runs. */
struct paged_hash *paged_hash_begin(const struct machine *machine);
/* Adds their hash to *sum. Once; any thread. Errors as kv_iterator_close(). */
WARN_UNUSED enum status paged_hash_run(struct paged_hash *job, uint64_t *sum);
void paged_hash_free(struct paged_hash *job);

#endif
