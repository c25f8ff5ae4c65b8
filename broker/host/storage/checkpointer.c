#include "broker/host/storage/checkpointer.h"

#include <inttypes.h>

enum {
    FLUSH_SIZE = 64 * 1024 * 1024,
    FLUSH_INTERVAL_MS = 60000,
    /* A replica that restarts without a leader knows only the topics in its store, and
       nameservers may have to rely on it. */
    TOPICS_FLUSH_INTERVAL_MS = 1000,
    RETRY_MS = 1000,
    /* Freeing deleted history takes a few steps, each with a flush and a compaction. The pause
       between such rounds bounds their cost while history expires all the time. */
    RECLAIM_STEP_MS = 2000,
    RECLAIM_PAUSE_MS = 30000,
};

static void run(uv_work_t *work);
static void on_done(uv_work_t *work, int uv_status);

void checkpointer_start(struct checkpointer *checkpointer)
{
    checkpointer->work.data = checkpointer;
    checkpointer->written_index = machine_applied_index(checkpointer->machine);
    checkpointer->last_ms = clock_monotonic_ms(checkpointer->clock);
    checkpointer->flushed_ms = checkpointer->last_ms;
    checkpointer->flushed_topics = machine_topics_version(checkpointer->machine).counter;
    checkpointer->flushed_log_first = machine_cut_done(checkpointer->machine).log_first;
}

static void write_batch(struct checkpointer *checkpointer)
{
    loop_work(checkpointer->loop, checkpointer->seat, WORK_BULK, &checkpointer->work, run, on_done);
}

static void begin(struct checkpointer *checkpointer, bool flush)
{
    checkpointer->busy = true;
    checkpointer->batch_index = machine_applied_index(checkpointer->machine);
    checkpointer->batch_log_first = machine_cut_done(checkpointer->machine).log_first;
    checkpointer->batch_changes = machine_dirty_size(checkpointer->machine);
    checkpointer->batch = machine_checkpoint_begin(checkpointer->machine);
    checkpointer->filled = false;
    checkpointer->flushing = flush;
    if (flush) {
        checkpointer->flushed_topics = machine_topics_version(checkpointer->machine).counter;
    }
    write_batch(checkpointer);
}

static bool reclaim_is_due(const struct checkpointer *checkpointer, uint64_t now)
{
    enum kv_reclaim state = kv_reclaim_state(checkpointer->kv);
    bool pauses = state == KV_RECLAIM_DUE && !checkpointer->short_of_space;
    return state != KV_RECLAIM_NONE &&
           now - checkpointer->reclaimed_ms >= (pauses ? RECLAIM_PAUSE_MS : RECLAIM_STEP_MS);
}

void checkpointer_tick(struct checkpointer *checkpointer)
{
    uint64_t now = clock_monotonic_ms(checkpointer->clock);
    if (checkpointer->waiting && now >= checkpointer->retry_due_ms) {
        checkpointer->retry_due_ms = UINT64_MAX; // Under way.
        write_batch(checkpointer);
    }
    if (checkpointer->busy || checkpointer->given_up) {
        return;
    }
    checkpointer->reclaiming = reclaim_is_due(checkpointer, now);
    if (checkpointer->reclaiming) {
        checkpointer->last_ms = now;
        begin(checkpointer, true);
        return;
    }
    if (machine_topics_version(checkpointer->machine).counter != checkpointer->flushed_topics &&
        now - checkpointer->flushed_ms >= TOPICS_FLUSH_INTERVAL_MS) {
        checkpointer->last_ms = now;
        begin(checkpointer, true);
        return;
    }
    // A store finds the deletions of its last run only at its first write, and a full group that
    // rejects all sends may never have anything to write.
    bool has_written = checkpointer->batch_index == checkpointer->written_index;
    if (machine_applied_index(checkpointer->machine) == checkpointer->written_index &&
        (has_written || !checkpointer->short_of_space)) {
        return;
    }
    bool large = machine_checkpoint_due(checkpointer->machine, checkpointer->size_max);
    bool late = now - checkpointer->last_ms >= checkpointer->interval_ms;
    // A cut waits for a flush, and the disk may be short of what the cut gives back.
    uint64_t log_first = machine_cut_done(checkpointer->machine).log_first;
    bool urgent = checkpointer->short_of_space && log_first > checkpointer->flushed_log_first;
    if (large || late || urgent) {
        bool flush = checkpointer->unflushed_size >= FLUSH_SIZE ||
                     now - checkpointer->flushed_ms >= FLUSH_INTERVAL_MS ||
                     log_first > checkpointer->flushed_log_first;
        checkpointer->last_ms = now;
        begin(checkpointer, flush);
    }
}

void checkpointer_finish(struct checkpointer *checkpointer, void (*on_idle)(void *context))
{
    checkpointer->on_idle = on_idle;
    if (checkpointer->given_up) {
        on_idle(checkpointer->context);
    } else if (checkpointer->waiting && checkpointer->retry_due_ms != UINT64_MAX) {
        write_batch(checkpointer); // A last try.
    } else if (!checkpointer->busy) {
        begin(checkpointer, true);
    }
}

bool checkpointer_at_rest(const struct checkpointer *checkpointer, uint64_t *log_first)
{
    uint64_t flushed = checkpointer->flushed_log_first;
    *log_first = checkpointer->batch_log_first > flushed ? checkpointer->batch_log_first : flushed;
    return !checkpointer->busy && !checkpointer->given_up;
}

bool checkpointer_waits(const struct checkpointer *checkpointer)
{
    return checkpointer->waiting;
}

bool checkpointer_holds_up_trim(const struct checkpointer *checkpointer)
{
    enum kv_reclaim reclaim = kv_reclaim_state(checkpointer->kv);
    bool trims =
        machine_cut_done(checkpointer->machine).log_first > checkpointer->flushed_log_first;
    return reclaim == KV_RECLAIM_STARVED ||
           (checkpointer->waiting && (trims || reclaim != KV_RECLAIM_NONE));
}

bool checkpointer_needs_reopen(const struct checkpointer *checkpointer)
{
    return checkpointer->given_up && checkpointer->status == STATUS_STALE;
}

bool checkpointer_ended(const struct checkpointer *checkpointer)
{
    return checkpointer->given_up;
}

/* Pool thread: touches nothing but the batch, what was frozen for it, and the store. */
static void run(uv_work_t *work)
{
    struct checkpointer *checkpointer = work->data;
    if (!checkpointer->filled) {
        machine_checkpoint_fill(checkpointer->machine, checkpointer->batch);
        checkpointer->filled = true;
    }
    checkpointer->status = kv_write(checkpointer->kv, checkpointer->batch);
    if (checkpointer->status == STATUS_OK && checkpointer->flushing) {
        checkpointer->status = kv_flush(checkpointer->kv);
    }
    if (checkpointer->status == STATUS_OK && checkpointer->reclaiming) {
        checkpointer->status = kv_reclaim(checkpointer->kv);
    }
}

/* The batch stays as it is: writing it twice is writing it once. */
static void wait_for_room(struct checkpointer *checkpointer)
{
    if (checkpointer->on_idle != NULL) {
        // Stopping: what is not in the store is in the log.
        log_warn(checkpointer->log, "no space for the last checkpoint", "");
        kv_batch_free(checkpointer->batch);
        checkpointer->batch = NULL;
        checkpointer->busy = false;
        checkpointer->on_idle(checkpointer->context);
        return;
    }
    if (!checkpointer->waiting) {
        log_warn(checkpointer->log, "no space for the state machine's store",
                 "checkpoints wait; they resume when you free disk space");
    }
    checkpointer->waiting = true;
    checkpointer->retry_due_ms = clock_monotonic_ms(checkpointer->clock) + RETRY_MS;
}

/* The store is unusable, and its owner closes it: what it would have got is in the log. */
static void give_up(struct checkpointer *checkpointer)
{
    checkpointer->given_up = true;
    checkpointer->waiting = false;
    kv_batch_free(checkpointer->batch);
    checkpointer->batch = NULL;
    checkpointer->busy = false;
    if (checkpointer->on_idle != NULL) {
        checkpointer->on_idle(checkpointer->context);
    }
}

static void on_done(uv_work_t *work, int uv_status)
{
    struct checkpointer *checkpointer = work->data;
    (void)uv_status; // Work is never canceled.
    if (checkpointer->status == STATUS_CORRUPT || checkpointer->status == STATUS_STALE) {
        give_up(checkpointer);
        return;
    }
    if (checkpointer->status == STATUS_DISK_FULL) {
        wait_for_room(checkpointer);
        return;
    }
    if (checkpointer->status != STATUS_OK) {
        FATAL("%s: the state machine's store cannot be written (%s); check the disk below "
              "storePathRootDir, then restart: the log is intact and will be replayed",
              checkpointer->log->name, status_text(checkpointer->status));
    }
    if (checkpointer->waiting) {
        checkpointer->waiting = false;
        log_info(checkpointer->log, "the state machine's store has free space again", "");
    }
    // Pages are smaller than their changes, but a crash would have as much to apply again.
    size_t size = kv_batch_size(checkpointer->batch);
    checkpointer->unflushed_size +=
        size > checkpointer->batch_changes ? size : checkpointer->batch_changes;
    machine_checkpoint_written(checkpointer->machine);
    kv_batch_free(checkpointer->batch);
    checkpointer->batch = NULL;
    checkpointer->busy = false;
    checkpointer->written_index = checkpointer->batch_index;
    if (checkpointer->reclaiming) {
        checkpointer->reclaiming = false;
        checkpointer->reclaimed_ms = clock_monotonic_ms(checkpointer->clock);
    }
    if (checkpointer->flushing) {
        checkpointer->unflushed_size = 0;
        checkpointer->flushed_ms = clock_monotonic_ms(checkpointer->clock);
        checkpointer->flushed_log_first = checkpointer->batch_log_first;
        checkpointer->on_durable(checkpointer->context, checkpointer->batch_index,
                                 checkpointer->batch_log_first);
    }
    if (checkpointer->on_idle == NULL) {
        return;
    }
    bool complete = checkpointer->flushing &&
                    machine_applied_index(checkpointer->machine) == checkpointer->batch_index;
    if (complete) {
        checkpointer->on_idle(checkpointer->context);
    } else {
        begin(checkpointer, true);
    }
}
