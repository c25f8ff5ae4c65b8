/* Paged rows: ordered state that lives in the store, of which a bounded part is resident.
 *
 * A read sees every earlier write, wherever the row is, so residency never changes a result. Paged
 * rows need feature level 3 and a family in PAGED_FAMILIES (state/keys.h). Checkpoints, resyncs and
 * the state hash cover them, and a start loads none of them.
 *
 * A read that needs the store depends on its caller:
 *
 *   within a scope (store_access.h)  It records the miss and returns STATUS_BUSY. Another thread
 *                                    loads the rows, which stay until the attempt has finished.
 *   within apply                     machine_foresee() has read the same rows before the entry. If
 *                                    it overlooked one, the read blocks, which fails the simulator.
 *                                    Apply sees only STATUS_OK and STATUS_NOT_FOUND.
 *   elsewhere (tests)                It blocks.
 *
 * Keys have at most KEY_BYTES_MAX bytes, and a range lies within one family. A key or value that a
 * read returns is borrowed until that row is written or the loop goes on. Loop thread only. */
#ifndef BROKER_MACHINE_PAGED_PAGED_H
#define BROKER_MACHINE_PAGED_PAGED_H

#include "broker/machine/state/keys.h"
#include "common/base/check.h"
#include "common/base/status.h"

struct machine;

/* Errors: STATUS_NOT_FOUND; STATUS_BUSY; the scope's refusal; STATUS_IO, STATUS_CORRUPT. */
WARN_UNUSED enum status paged_get(const struct machine *machine, struct slice key,
                                  struct slice *value);

/* The same, for a key that holds a log position. If that lies in the entry that is being applied,
 * the store cannot have the row yet, and is not read. */
WARN_UNUSED enum status paged_get_at(const struct machine *machine, struct slice key,
                                     uint64_t position, struct slice *value);

/* The rows of [from, to) by rising key. It owns nothing, and rows may be written between steps. */
struct paged_walk {
    const struct machine *machine;
    struct key at;
    struct key to;
    bool past; /* The row `at` has been returned. */
    uint32_t ahead;
};

/* A miss loads up to `ahead` rows: as many as the caller expects to read. */
void paged_walk_begin(struct paged_walk *walk, const struct machine *machine, struct slice from,
                      struct slice to, uint32_t ahead);
/* STATUS_NOT_FOUND at the end. Other errors as paged_get(). */
WARN_UNUSED enum status paged_walk_next(struct paged_walk *walk, struct slice *key,
                                        struct slice *value);

/* A row is not what was written: marks the store as corrupt, and fails the scope. Returns
 * STATUS_CORRUPT, except within apply, where it ends the process. */
enum status paged_contradiction(const struct machine *machine);

/* Writes are for apply only. They copy their arguments and read nothing. */
void paged_put(struct machine *machine, struct slice key, struct slice value);
/* The same for a row that does not exist. It costs no write if it goes before a checkpoint. */
void paged_add(struct machine *machine, struct slice key, struct slice value);
void paged_delete(struct machine *machine, struct slice key);
/* Deletes [from, to), in time proportional to its resident rows. Until the entry ends, no read of
 * the range misses. Many of these slow the store down: use it for whole topics or groups. */
void paged_delete_range(struct machine *machine, struct slice from, struct slice to);

/* Bounds the resident rows that the store has too, in bytes. machine_dirty_size() has the rest. */
void paged_set_cache_size(struct machine *machine, size_t size);
/* Bytes of all resident rows. */
size_t paged_resident_size(const struct machine *machine);
/* Reads that have blocked an apply since the start. */
uint64_t paged_unforeseen_count(const struct machine *machine);

#endif
