/* Expires messages by topic. The leader proposes DISCARD for messages that are older than their
 * topic's retention, and RUN_SWEEP for runs (pack.h) that have no message left. It reads no pack
 * for this, so a run expires as a whole. A topic without history and without a retention of its own
 * is left to CUT. */
#include "broker/features/tiering/requests/history_parts.h"
#include "broker/features/tiering/state/packs.h"
#include "broker/features/tiering/tiering.h"
#include "broker/machine/segments/imports.h"
#include "common/remoting/attributes/reserve_time.h"

enum {
    ROUND_MS = 1000,
    /* A queue's messages are discarded only once the oldest is overdue by its retention divided by
     * this, so that a busy topic does not cost an operation every second. */
    SLACK_DIVISOR = 16,
    SLACK_MAX_MS = 60 * 1000,
    /* The most runs of packed messages that one round examines per queue. */
    RUNS_PER_QUEUE_MAX = 64,
    PROPOSED_MAX = 256,
    SWEEP_STEPS_MAX = 256,
    /* The pause after a sweep for dead runs is this many times as long as the sweep took. */
    SWEEP_REST_FACTOR = 8,
};

/* --- Messages ----------------------------------------------------------------------------- */

static bool may_expire(const struct broker *broker, const struct topic *topic)
{
    uint64_t cut = machine_cut_done(broker->machine).position;
    return topic_retention_ms(broker, topic) != 0 &&
           (topic_own_retention_ms(broker, topic) != RESERVE_DEFAULT ||
            history_keeps(broker, topic, cut) || topic_has_history(topic));
}

/* Returns the log position from which the topic's messages must be kept because they were imported
 * after cutoff_ms, or UINT64_MAX. Imported messages age from their import, and not from their store
 * time. */
static uint64_t foreign_bound(const struct machine *machine, const struct topic *topic,
                              uint64_t cutoff_ms)
{
    const struct last_import last = topic_last_import(machine, topic);
    uint64_t end = last.time_ms <= cutoff_ms ? 0 : last.end;
    uint64_t at = machine_cut_done(machine).position;
    struct machine_segment segment;
    while (at < end && machine_segment_find(machine, at / SEGMENT_SIZE, &segment) &&
           segment.last_ms <= cutoff_ms) {
        at += SEGMENT_SIZE;
    }
    return at < end ? at : UINT64_MAX;
}

/* Advances *offset, whose message is still in the log, to the first message that was stored after
 * cutoff_ms or lies at or beyond the position `bound`. */
static enum status local_front(struct machine *machine, const struct queue *queue,
                               uint64_t cutoff_ms, uint64_t bound, int64_t *offset)
{
    struct index_entry entry;
    int64_t by_time;
    int64_t by_position = queue->offset_next;
    enum status status = machine_queue_peek(machine, queue, *offset, &entry);
    if (status != STATUS_OK || entry.store_time_ms > cutoff_ms || entry.position >= bound) {
        return status;
    }
    status = machine_queue_find_time(machine, queue, cutoff_ms + 1, false, &by_time);
    if (status == STATUS_OK && bound != UINT64_MAX) {
        status = machine_queue_find_position(machine, queue, bound, &by_position, &entry);
        status = status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    *offset = status != STATUS_OK ? *offset : by_time < by_position ? by_time : by_position;
    return status;
}

/* Returns the queue's first offset that has not expired. If a read fails or a limit is reached, it
 * returns the offset reached so far. */
static int64_t front_of(struct machine *machine, const struct queue *queue, uint64_t cutoff_ms,
                        uint64_t bound)
{
    int64_t offset = queue->offset_first;
    struct pack_run run;
    for (uint32_t i = 0; offset < queue_local_first(queue); i++) {
        if (i == RUNS_PER_QUEUE_MAX ||
            machine_run_find(machine, queue, offset, &run) != STATUS_OK ||
            (run.pack_id != 0 && run.logged_ms > cutoff_ms)) {
            return offset;
        }
        offset = pack_run_end(&run);
    }
    if (offset < queue->offset_next) {
        // The caller sees a failed read in machine_index_status().
        (void)local_front(machine, queue, cutoff_ms, bound, &offset);
    }
    return offset;
}

static void on_discarded(struct broker *broker, const struct waiter *waiter,
                         const struct operation *operation, const struct operation_result *result)
{
    (void)waiter;
    ASSERT(broker->history->expirer.proposed > 0);
    broker->history->expirer.proposed--;
    if (operation != NULL && result->status == STATUS_OK) {
        broker->history->report.discarded_messages += result->discarded;
    }
}

/* Proposes a DISCARD of the topic's expired messages. Returns false if it needed index entries that
 * are not in memory, and must run again. */
static bool expire_topic(struct broker *broker, const struct topic *topic)
{
    struct machine *machine = broker->machine;
    uint64_t kept_ms = topic_retention_ms(broker, topic);
    uint64_t cutoff_ms = history_cutoff_ms(broker, kept_ms);
    uint64_t slack_ms =
        kept_ms / SLACK_DIVISOR < SLACK_MAX_MS ? kept_ms / SLACK_DIVISOR : SLACK_MAX_MS;
    uint64_t bound = foreign_bound(machine, topic, cutoff_ms);
    struct operation_history discard = {.id = topic->id,
                                        .topic_changed_index = topic->changed_index};
    struct buf data = {0};
    for (uint32_t i = 0; cutoff_ms != 0 && i < topic->queue_count; i++) {
        const struct queue *queue = &topic->queues[i];
        uint64_t oldest_ms;
        struct index_entry last;
        if (queue->offset_first == queue->offset_next ||
            machine_queue_oldest(machine, queue, &oldest_ms) != STATUS_OK ||
            oldest_ms + slack_ms > cutoff_ms) {
            continue;
        }
        int64_t front = front_of(machine, queue, cutoff_ms, bound);
        ASSERT(front >= queue->offset_first && front <= queue->offset_next);
        if (front > queue->offset_first &&
            machine_queue_peek(machine, queue, front - 1, &last) == STATUS_OK) {
            buf_put_le32(&data, i);
            buf_put_le64(&data, (uint64_t)front);
            discard.horizon =
                last.position >= discard.horizon ? last.position + 1 : discard.horizon;
        }
    }
    discard.data = buf_slice(&data);
    if (data.size > 0 && machine_index_status(machine) == STATUS_OK &&
        history_propose(broker, OPERATION_DISCARD, &discard,
                        &(struct waiter){.done = on_discarded}) == STATUS_OK) {
        broker->history->expirer.proposed++;
    }
    buf_close(&data);
    return !store_missed(broker);
}

static bool attempt_expire(struct broker *broker, void *context)
{
    struct expirer *expirer = context;
    const struct topic *topic = machine_topic_by_id(
        broker->machine, le64_get(expirer->topics.data + expirer->topics.size - 8));
    if (topic != NULL && history_leads(broker) && !expire_topic(broker, topic)) {
        return false;
    }
    expirer->topics.size -= 8;
    expirer->state = WORK_IDLE;
    if (expirer->topics.size > 0 && expirer->proposed < PROPOSED_MAX) {
        history_wake(broker, &expirer->state);
    }
    return true;
}

static void begin_round(struct broker *broker, struct expirer *expirer)
{
    expirer->round_ms = history_now_ms(broker);
    MAP_FOREACH(node, machine_topics(broker->machine))
    {
        const struct topic *topic = CONTAINER_OF(node, struct topic, node);
        if (may_expire(broker, topic)) {
            buf_put_le64(&expirer->topics, topic->id);
        }
    }
}

/* --- Runs --------------------------------------------------------------------------------- */

static void sweep_end(struct broker *broker, struct run_sweeper *sweeper, bool complete)
{
    uint64_t now = history_now_ms(broker);
    sweeper->state = WORK_IDLE;
    sweeper->term = complete ? sweeper->term : 0;
    sweeper->next_ms =
        now + ROUND_MS + (complete ? SWEEP_REST_FACTOR * (now - sweeper->began_ms) : 0);
}

static void on_swept(struct broker *broker, const struct waiter *waiter,
                     const struct operation *operation, const struct operation_result *result)
{
    struct run_sweeper *sweeper = waiter->context;
    (void)operation;
    if (result->status == STATUS_OK) {
        history_wake(broker, &sweeper->state);
    } else {
        sweep_end(broker, sweeper, false);
    }
}

/* Collects the runs of packed messages that have all been deleted, and proposes a RUN_SWEEP. Such
 * runs are the first ones of their queue, so it moves to the next queue at the first live run. */
static bool attempt_sweep(struct broker *broker, void *context)
{
    struct run_sweeper *sweeper = context;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; status == STATUS_OK && i < SWEEP_STEPS_MAX &&
                         sweeper->dead.size < (size_t)RUN_SWEEP_MAX * SWEEP_ITEM_SIZE;
         i++) {
        struct pack_run run;
        status = machine_run_from(broker->machine, sweeper->topic_id, sweeper->queue_id,
                                  sweeper->end, &run);
        if (status != STATUS_OK) {
            break;
        }
        bool dead = machine_run_is_dead(broker->machine, &run);
        if (dead) {
            ASSERT(run.pack_id == 0 || machine_pack_find(broker->machine, run.pack_id) != NULL);
            buf_put_le64(&sweeper->dead, run.topic_id);
            buf_put_le32(&sweeper->dead, (uint32_t)run.queue_id);
            buf_put_le64(&sweeper->dead, (uint64_t)pack_run_end(&run));
        }
        sweeper->topic_id = run.topic_id;
        sweeper->queue_id = run.queue_id + !dead;
        sweeper->end = dead ? pack_run_end(&run) + 1 : 0;
    }
    if (status == STATUS_BUSY) {
        return false;
    }
    const struct operation_history sweep = {.data = buf_slice(&sweeper->dead)};
    if (sweep.data.size > 0) {
        if (history_propose(broker, OPERATION_RUN_SWEEP, &sweep,
                            &(struct waiter){.done = on_swept, .context = sweeper}) != STATUS_OK) {
            sweep_end(broker, sweeper, false);
        }
    } else if (status == STATUS_OK) {
        history_wake(broker, &sweeper->state);
    } else {
        sweep_end(broker, sweeper, status == STATUS_NOT_FOUND);
    }
    buf_clear(&sweeper->dead);
    return true;
}

static void sweeper_tick(struct broker *broker, struct run_sweeper *sweeper)
{
    struct history_totals totals = machine_history_totals(broker->machine);
    bool due = totals.discards != sweeper->discards ||
               (sweeper->term != broker->state.term && totals.packs > 0);
    if (due && sweeper->state == WORK_IDLE && history_now_ms(broker) >= sweeper->next_ms) {
        *sweeper = (struct run_sweeper){.began_ms = history_now_ms(broker),
                                        .discards = totals.discards,
                                        .term = broker->state.term,
                                        .dead = sweeper->dead};
        history_wake(broker, &sweeper->state);
    }
}

/* --- Time --------------------------------------------------------------------------------- */

void expirer_tick(struct broker *broker)
{
    struct expirer *expirer = &broker->history->expirer;
    if (expirer->state == WORK_IDLE && expirer->proposed == 0) {
        if (expirer->topics.size == 0 && history_now_ms(broker) - expirer->round_ms >= ROUND_MS) {
            begin_round(broker, expirer);
        }
        if (expirer->topics.size > 0) {
            history_wake(broker, &expirer->state);
        }
    }
    sweeper_tick(broker, &broker->history->sweeper);
}

void expirer_turn(struct broker *broker)
{
    struct expirer *expirer = &broker->history->expirer;
    struct run_sweeper *sweeper = &broker->history->sweeper;
    // Check many topics per loop iteration. Most have nothing to expire, and an iteration for each
    // would cost more than the check.
    for (uint32_t i = 0; i < PROPOSED_MAX && expirer->state == WORK_READY; i++) {
        expirer->state = WORK_WAITING;
        store_attempt(broker, attempt_expire, expirer, 0, 0);
    }
    if (sweeper->state == WORK_READY) {
        sweeper->state = WORK_WAITING;
        store_attempt(broker, attempt_sweep, sweeper, 0, 0);
    }
}
