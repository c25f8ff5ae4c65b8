/* Holds back the next log entry while applying it would read the store on the loop, or would let
 * unwritten changes grow without bound (a rebuild replays faster than the store writes).
 * Loop thread only. */
#ifndef BROKER_HOST_STORAGE_APPLY_GATE_H
#define BROKER_HOST_STORAGE_APPLY_GATE_H

#include "broker/machine/store_access.h"

#include <uv.h>

struct group_host;

/* A zeroed gate is open. */
struct apply_gate {
    enum {
        GATE_OPEN,
        GATE_FETCHING,   /* Reading from the store what a CUT needs. */
        GATE_PAGING,     /* Loading the paged rows that the entry reads. */
        GATE_CHECKPOINT, /* Waiting for a checkpoint to take the unwritten changes. */
        GATE_FAILED,     /* A read has found the store corrupt. */
    } state;
    /* How long the gate has been closed. Counted in ticks, so that a pause of the process does not
     * count. */
    uint64_t closed_ms;
    struct ends_fetch *fetch;
    /* Keeps the entry's paged rows in memory until the entry is admitted. */
    struct paged_fetch *rows;
    uv_work_t work;
};

/* The replica's `ready` callback: whether this entry may be applied now. `context` is the
 * group_host. */
bool apply_gate_admits(void *context, struct slice payload);
/* Call before the state machine is closed. */
void apply_gate_close(struct apply_gate *gate);
void apply_gate_tick(struct group_host *host);
/* Whether apply is waiting for a checkpoint to begin, and none is under way. */
bool apply_gate_awaits_checkpoint(const struct group_host *host);
/* Resumes apply if it no longer has to wait for a checkpoint. Call after the checkpointer's
 * tick. */
void apply_gate_retry(struct group_host *host);
/* Whether the store has held up apply for so long that another member should lead. */
bool apply_gate_stalls(const struct group_host *host);

#endif
