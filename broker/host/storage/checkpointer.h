/* Writes the machine's checkpoints to its store, in the thread pool, one at a time.
 *
 * Nothing is acknowledged because it is in the store: a checkpoint only shortens replay and lets
 * the log be cut at its front. So one for which the disk has no room waits and is tried again,
 * while the changes gather in memory, up to the bound of apply_gate.h. One that finds the store
 * damaged is the last: kv_damaged() tells its owner. Loop thread only. */
#ifndef BROKER_HOST_STORAGE_CHECKPOINTER_H
#define BROKER_HOST_STORAGE_CHECKPOINTER_H

#include "broker/machine/machine.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/loops/loop_pool.h"

#include <uv.h>

struct checkpointer {
    uv_loop_t *loop;
    struct loop_seat *seat; /* May be NULL. */
    const struct clock *clock;
    const struct log *log;
    struct kv *kv;
    struct machine *machine;
    size_t size_max;      /* Bytes of change that start one. */
    uint64_t interval_ms; /* Time that starts one if anything changed. */
    /* The store durably holds everything up to this log index, and needs no byte of the log below
     * that position. */
    void (*on_durable)(void *context, uint64_t index, uint64_t log_first);
    void *context;
    bool short_of_space; /* The owner's to set: a cut is then flushed without delay. */

    uv_work_t work; /* Private from here. */
    struct kv_batch *batch;
    bool filled;
    uint64_t batch_index;
    uint64_t batch_log_first;
    size_t batch_changes; /* machine_dirty_size() when it began. */
    uint64_t flushed_log_first;
    uint64_t flushed_topics; /* The version of the topics when the last flush began. */
    uint64_t written_index;
    uint64_t last_ms;
    uint64_t flushed_ms;
    uint64_t reclaimed_ms;
    size_t unflushed_size;
    bool flushing;
    bool reclaiming; /* kv_reclaim() follows the flush. */
    bool busy;
    bool waiting;  /* The store had no room; the batch is written again later. */
    bool given_up; /* The store is damaged. */
    uint64_t retry_due_ms;
    enum status status;
    void (*on_idle)(void *context);
};

/* The fields above the line are set by the caller. */
void checkpointer_start(struct checkpointer *checkpointer);

/* Begin one if it is time. Call every tick and after larger applies. */
void checkpointer_tick(struct checkpointer *checkpointer);

/* Does the store hold exactly the state at written_index? That needs the log from *log_first on. */
bool checkpointer_at_rest(const struct checkpointer *checkpointer, uint64_t *log_first);

/* Does a checkpoint wait for room on the disk? */
bool checkpointer_waits(const struct checkpointer *checkpointer);
/* Does a trim of the log or of history, which would free space, wait for some? */
bool checkpointer_holds_up_trim(const struct checkpointer *checkpointer);
/* A quota was lifted: the store takes writes again once it is closed and opened. */
bool checkpointer_needs_reopen(const struct checkpointer *checkpointer);
/* Did one find the store damaged? There is no other. */
bool checkpointer_ended(const struct checkpointer *checkpointer);

/* Write everything and flush, then call on_idle, perhaps at once; for an orderly stop. */
void checkpointer_finish(struct checkpointer *checkpointer, void (*on_idle)(void *context));

#endif
