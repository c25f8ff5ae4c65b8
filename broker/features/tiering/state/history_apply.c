/* Applies the operations that record and forget packs and discard messages
 * (operation_history.h). */
#include "broker/features/tiering/state/pack_table.h"
#include "broker/features/tiering/state/packs.h"
#include "broker/machine/machine_internal.h"
#include "broker/machine/paged/paged.h"
#include "common/base/min_max.h"

static struct queue *queue_of(const struct machine *machine, uint64_t topic_id, int32_t queue_id)
{
    struct topic *topic = topic_by_id(machine, topic_id);
    return topic != NULL && (uint32_t)queue_id < topic->queue_count ? &topic->queues[queue_id]
                                                                    : NULL;
}

static uint64_t *usage_of(struct machine *machine, struct topic *topic, const struct pack *pack)
{
    struct topic_usage *usage = &topic_history_change(machine, topic)->usage;
    return pack->lineage == 0 ? &usage->store : &usage->archive;
}

static void run_remove(struct machine *machine, const struct pack_run *run)
{
    struct key key = key_pack_run(run->topic_id, run->queue_id, pack_run_end(run));
    struct topic *topic = topic_by_id(machine, run->topic_id);
    paged_delete(machine, key_slice(&key));
    if (run->pack_id == 0) {
        return;
    }
    if (topic != NULL) {
        const struct held_pack *held = machine_pack_find(machine, run->pack_id);
        ASSERT(held != NULL);
        uint64_t *usage = usage_of(machine, topic, &held->pack);
        ASSERT(*usage >= run->block.size);
        *usage -= run->block.size;
        topic_note_freed(machine, topic, run->block.size);
    }
    pack_lose_run(machine, run);
}

/* Deletes the queue's messages below `offset`, whose mean size the caller has estimated. */
static void delete_front(struct machine *machine, struct queue *queue, int64_t offset,
                         struct eviction eviction, uint64_t mean_size)
{
    int64_t copies = i64_min(offset, queue_packed_end(queue)) - queue->offset_first +
                     i64_max(0, offset - queue_local_first(queue));
    topic_note_deleted(machine, queue->topic, (uint64_t)copies * mean_size);
    losses_note_range(machine, queue, queue->offset_first, offset, eviction);
    queue_cut(machine, queue, offset);
    STATE_RAISE(front_deleted, machine, queue, offset);
    // Report the change, since an ordered pop may have waited behind a discarded message.
    queue_report(machine, queue);
}

/* --- Packs -------------------------------------------------------------------------------- */

static void close_pack(struct machine *machine, bool keep_parts)
{
    struct pack_table *state = machine->packs;
    if (state->part_count > 0 && !keep_parts) {
        pack_parts_delete(machine, state->pack_last);
    }
    state->pack_open = false;
    state->part_count = 0;
    state->part_bytes = 0;
}

static enum status begin_pack(struct machine *machine, struct operation_result *result)
{
    struct pack_table *state = machine->packs;
    if (state->pack_count >= PACKS_MAX) {
        return STATUS_LIMIT;
    }
    close_pack(machine, false);
    state->pack_open = true;
    result->pack_id = ++state->pack_last;
    history_head_write(machine);
    return STATUS_OK;
}

static bool is_open(const struct machine *machine, uint64_t id)
{
    return machine->packs->pack_open && machine->packs->pack_last == id;
}

static enum status add_part(struct machine *machine, const struct operation_history *part)
{
    struct pack_table *state = machine->packs;
    if (!is_open(machine, part->id) || part->part_number != state->part_count) {
        return STATUS_STALE;
    }
    if (part->data.size == 0 || part->data.size > PACK_PART_SIZE ||
        state->part_bytes % PACK_PART_SIZE != 0 || state->part_bytes >= PACK_SIZE_MAX) {
        return STATUS_MALFORMED;
    }
    struct key key = key_pack_part(part->id, state->part_count++);
    paged_put(machine, key_slice(&key), part->data);
    state->part_bytes += part->data.size;
    history_head_write(machine);
    return STATUS_OK;
}

/* Begins a walk over the queue's stored runs whose last offset lies within `run`. */
static void covered_begin(struct paged_walk *walk, const struct machine *machine,
                          const struct pack_run *run)
{
    struct key from = key_pack_run(run->topic_id, run->queue_id, run->first + 1);
    struct key to = key_pack_run(run->topic_id, run->queue_id, pack_run_end(run) + 1);
    paged_walk_begin(walk, machine, key_slice(&from), key_slice(&to), PACK_BLOCK_MESSAGES_MAX);
}

static bool covered_next(struct paged_walk *walk, struct pack_run *row)
{
    struct slice key;
    struct slice value;
    return paged_walk_next(walk, &key, &value) == STATUS_OK &&
           run_row_decode(walk->machine, value, row) == STATUS_OK;
}

/* Returns whether a rewritten run holds exactly the retained messages of one or more whole runs
 * that the queue has now. */
static bool replaces_runs(const struct machine *machine, const struct queue *queue,
                          const struct pack_run *run)
{
    struct paged_walk walk;
    struct pack_run row;
    int64_t end = 0;
    covered_begin(&walk, machine, run);
    while (covered_next(&walk, &row)) {
        if (row.pack_id == 0 || row.pack_id == run->pack_id ||
            (row.first < run->first && run->first > queue->offset_first)) {
            return false;
        }
        end = pack_run_end(&row);
    }
    return end == pack_run_end(run);
}

static bool run_adopt(struct machine *machine, const struct pack *pack, const struct pack_run *run,
                      bool rewritten)
{
    struct queue *queue = queue_of(machine, run->topic_id, run->queue_id);
    int64_t end = pack_run_end(run);
    if (queue == NULL || end <= queue->offset_first || end > queue->offset_next) {
        return false;
    }
    int64_t packed = queue_packed_end(queue);
    if (rewritten) {
        if (!replaces_runs(machine, queue, run)) {
            return false;
        }
        struct paged_walk walk;
        struct pack_run row;
        covered_begin(&walk, machine, run);
        while (covered_next(&walk, &row)) {
            run_remove(machine, &row);
        }
    } else if (run->first == packed || (run->first < packed && packed == queue->offset_first)) {
        queue_history_of(queue)->packed = end;
        queue_history_write(machine, queue);
    } else {
        return false;
    }
    run_put(machine, run);
    *usage_of(machine, queue->topic, pack) += run->block.size;
    return true;
}

/* Decodes the pack and its runs from a PACK operation. Returns false if any of them is
 * malformed. */
static bool pack_check(const struct operation_history *operation, struct pack *pack,
                       struct slice *runs)
{
    struct slice data = operation->data;
    if (data.size < PACK_ENCODED_SIZE || !pack_decode(data.data, pack) ||
        pack->id != operation->id) {
        return false;
    }
    *runs = slice_from(data, PACK_ENCODED_SIZE);
    if (runs->size % PACK_RUN_SIZE != 0 || runs->size > (size_t)PACK_RUNS_MAX * PACK_RUN_SIZE) {
        return false;
    }
    uint64_t end = 0;
    for (size_t at = 0; at < runs->size; at += PACK_RUN_SIZE) {
        struct pack_run run;
        if (!pack_run_decode(runs->data + at, &run) || run.block.size == 0 || run.block.at != end ||
            run.count > PACK_BLOCK_MESSAGES_MAX) {
            return false;
        }
        end += run.block.size;
    }
    return end == pack->blocks_size;
}

/* History must start at its queue's first offset. So this deletes what precedes the runs of a SPARE
 * in the queues that have no history. */
static void begin_at_runs(struct machine *machine, const struct operation_history *spare,
                          struct slice runs)
{
    uint64_t first_ms = segment_at(machine, machine->meta.cut_position)->row.first_ms;
    const struct queue *previous = NULL;
    uint64_t mean_size = 0;
    struct pack_run run;
    for (size_t at = 0; at < runs.size && pack_run_decode(runs.data + at, &run);
         at += PACK_RUN_SIZE) {
        struct queue *queue = queue_of(machine, run.topic_id, run.queue_id);
        if (queue == NULL || queue == previous) {
            continue;
        }
        if (previous == NULL || previous->topic != queue->topic) {
            mean_size = topic_mean_size(queue->topic);
            if (!topic_has_history(queue->topic)) {
                topic_horizon_raise(machine, queue->topic,
                                    u64_min(spare->horizon, run.first_position));
            }
        }
        previous = queue;
        if (queue_packed_end(queue) == queue->offset_first && run.first > queue->offset_first &&
            run.first < queue->offset_next) {
            const struct eviction eviction = {(enum loss_rule)spare->rule, first_ms, run.logged_ms};
            delete_front(machine, queue, run.first, eviction, mean_size);
        }
    }
    losses_settle(machine);
}

static enum status record_pack(struct machine *machine, const struct operation_history *operation,
                               bool spares)
{
    struct held_pack held = {.changed_ms = machine->meta.clock_ms};
    struct slice runs;
    if (!is_open(machine, operation->id)) {
        return STATUS_STALE;
    }
    if (!pack_check(operation, &held.pack, &runs) || (spares && operation->rule > LOSS_RULE_LAST) ||
        machine->packs->part_bytes != (held.pack.lineage == 0 ? held.pack.size : 0)) {
        return STATUS_MALFORMED;
    }
    if (spares) {
        begin_at_runs(machine, operation, runs);
    }
    // Add the pack first, because the rows of its runs are valid only while it is in the table.
    pack_add(machine, &held);
    for (size_t at = 0; at < runs.size; at += PACK_RUN_SIZE) {
        struct pack_run run;
        bool valid = pack_run_decode(runs.data + at, &run);
        ASSERT(valid);
        run.pack_id = held.pack.id;
        if (run_adopt(machine, &held.pack, &run, !spares && operation->replaces_runs != 0)) {
            held.live_runs++;
            held.live_size += run.block.size;
        }
    }
    pack_set_live(machine, &held);
    close_pack(machine, true);
    history_head_write(machine);
    return STATUS_OK;
}

static enum status forget_pack(struct machine *machine, uint64_t id)
{
    const struct held_pack *held = machine_pack_find(machine, id);
    if (held == NULL || held->live_runs > 0) {
        return STATUS_STALE;
    }
    pack_remove(machine, id);
    return STATUS_OK;
}

/* --- Deletion ----------------------------------------------------------------------------- */

static struct eviction eviction_of(const uint8_t *item, size_t size)
{
    const uint8_t *rest = item + DISCARD_ITEM_SIZE;
    return size == DISCARD_ITEM_SIZE
               ? (struct eviction){NO_LOSS, 0, 0}
               : (struct eviction){(enum loss_rule)u64_min(rest[0], LOSS_RULE_LAST),
                                   le64_get(rest + 1), le64_get(rest + 9)};
}

static uint64_t purged_until_ms(const struct machine *machine, struct slice items)
{
    return items.size > 0 && (int32_t)le32_get(items.data) == DISCARD_TIME_ID
               ? le64_get(items.data + 4)
               : machine->meta.clock_ms;
}

static enum status discard_front(struct machine *machine, const struct operation_history *discard,
                                 size_t item_size, struct operation_result *result)
{
    struct topic *topic = topic_by_id(machine, discard->id);
    if (topic == NULL || discard->data.size % item_size != 0) {
        return topic == NULL ? STATUS_TOPIC_UNKNOWN : STATUS_MALFORMED;
    }
    if (discard->topic_changed_index == 0 && machine_gate(machine) != STATUS_OK) {
        return machine_gate(machine);
    }
    if (discard->topic_changed_index != 0 && discard->topic_changed_index != topic->changed_index) {
        // The topic has changed since the proposal, so its retention may be longer.
        return STATUS_STALE;
    }
    if (item_size == DISCARD_ITEM_SIZE && machine_has(machine, CAPABILITY_SPARING)) {
        // Retention planned it just before the level rose, so it would record no loss. Of the
        // other DISCARDs, a purge has no index, and a mirror's finds the gate closed.
        if (discard->topic_changed_index != 0 && machine_gate(machine) == STATUS_OK) {
            return STATUS_STALE;
        }
        // A purge is no loss, but machine_deleted_until_ms() needs its time.
        uint64_t until_ms = machine_has(machine, CAPABILITY_SUBSCRIPTIONS)
                                ? u64_max(topic_last_eviction(topic).last_ms,
                                          purged_until_ms(machine, discard->data))
                                : 0;
        topic_history_change(machine, topic)->last_eviction =
            (struct eviction){NO_LOSS, 0, until_ms};
    }
    uint64_t mean_size = topic_mean_size(topic);
    for (size_t at = 0; at < discard->data.size; at += item_size) {
        struct queue *queue =
            queue_of(machine, topic->id, (int32_t)le32_get(discard->data.data + at));
        int64_t offset = (int64_t)le64_get(discard->data.data + at + 4);
        if (queue != NULL && offset > queue->offset_first && offset <= queue->offset_next) {
            result->discarded += (uint64_t)(offset - queue->offset_first);
            delete_front(machine, queue, offset, eviction_of(discard->data.data + at, item_size),
                         mean_size);
        }
    }
    losses_settle(machine);
    uint64_t bound = machine->entry_position;
    topic_horizon_raise(machine, topic, discard->horizon < bound ? discard->horizon : bound);
    machine->history.discards++;
    return STATUS_OK;
}

static struct key swept_key(struct slice data, size_t at)
{
    return key_pack_run(le64_get(data.data + at), (int32_t)le32_get(data.data + at + 8),
                        (int64_t)le64_get(data.data + at + 12));
}

static enum status sweep_runs(struct machine *machine, struct slice data)
{
    if (data.size % SWEEP_ITEM_SIZE != 0) {
        return STATUS_MALFORMED;
    }
    for (size_t at = 0; at < data.size; at += SWEEP_ITEM_SIZE) {
        struct key key = swept_key(data, at);
        struct pack_run run;
        if (run_get(machine, key_slice(&key), &run) == STATUS_OK &&
            machine_run_is_dead(machine, &run)) {
            run_remove(machine, &run);
        }
    }
    return STATUS_OK;
}

void apply_pack_begin(struct machine *machine, const struct operation *operation,
                      struct operation_result *result)
{
    (void)operation;
    result->status = begin_pack(machine, result);
}

void apply_pack_part(struct machine *machine, const struct operation *operation,
                     struct operation_result *result)
{
    result->status = add_part(machine, &operation->history);
}

void apply_pack(struct machine *machine, const struct operation *operation,
                struct operation_result *result)
{
    result->status = record_pack(machine, &operation->history, operation->type == OPERATION_SPARE);
}

void apply_discard(struct machine *machine, const struct operation *operation,
                   struct operation_result *result)
{
    size_t item_size = operation->type == OPERATION_EVICT ? EVICT_ITEM_SIZE : DISCARD_ITEM_SIZE;
    result->status = discard_front(machine, &operation->history, item_size, result);
}

void apply_run_sweep(struct machine *machine, const struct operation *operation,
                     struct operation_result *result)
{
    result->status = sweep_runs(machine, operation->history.data);
}

void apply_pack_forget(struct machine *machine, const struct operation *operation,
                       struct operation_result *result)
{
    result->status = forget_pack(machine, operation->history.id);
}

void history_foresee(const struct machine *machine, const struct operation *operation)
{
    const struct operation_history *history = &operation->history;
    struct pack_run run;
    if (operation->type == OPERATION_RUN_SWEEP) {
        for (size_t at = 0; at + SWEEP_ITEM_SIZE <= history->data.size; at += SWEEP_ITEM_SIZE) {
            struct key key = swept_key(history->data, at);
            enum status status = run_get(machine, key_slice(&key), &run);
            // The read only serves to have a row that is not cached loaded before apply.
            (void)status;
        }
        return;
    }
    struct pack pack;
    struct slice runs;
    if (history->replaces_runs == 0 || !pack_check(history, &pack, &runs)) {
        return;
    }
    for (size_t at = 0; at < runs.size && pack_run_decode(runs.data + at, &run);
         at += PACK_RUN_SIZE) {
        struct paged_walk walk;
        covered_begin(&walk, machine, &run);
        while (covered_next(&walk, &run)) {
        }
    }
}
