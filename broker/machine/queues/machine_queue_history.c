/* Reads the part of a queue's index that lies before the queue's first message in the log. Those
 * entries are in the blocks of packs. */
#include "broker/machine/machine_internal.h"

const struct topic *machine_topic_by_id(const struct machine *machine, uint64_t id)
{
    return topic_by_id(machine, id);
}

const struct queue *machine_queue_by_id(const struct machine *machine, uint64_t topic_id,
                                        int32_t queue_id)
{
    const struct topic *topic = topic_by_id(machine, topic_id);
    return topic != NULL && (uint32_t)queue_id < topic->queue_count ? &topic->queues[queue_id]
                                                                    : NULL;
}

bool machine_run_is_dead(const struct machine *machine, const struct pack_run *run)
{
    const struct queue *queue = machine_queue_by_id(machine, run->topic_id, run->queue_id);
    return queue == NULL || pack_run_end(run) <= queue->offset_first;
}

uint64_t machine_lite_horizon(const struct machine *machine, struct slice name)
{
    uint64_t cut = machine->meta.cut_position;
    if (name.size == 0 && machine_has(machine, CAPABILITY_LMQ_RETENTION)) {
        return machine->history.lmq_horizon;
    }
    // Below feature level 4, an LMQ entry lasts while the log has its message, even if its topic
    // deleted it.
    if (name.size == 0) {
        return machine->history.lmq_horizon < cut ? machine->history.lmq_horizon : cut;
    }
    const struct topic *topic = topic_find(machine, name);
    return topic == NULL ? cut : topic_horizon(topic);
}

static enum status fail(const struct machine *machine, enum status status)
{
    struct index_scope *scope = machine->index_scope;
    if (scope != NULL && (scope->status == STATUS_OK || status == STATUS_BUSY)) {
        scope->status = status;
    }
    return status;
}

enum status queue_history_read(struct machine *machine, const struct queue *queue, int64_t offset,
                               uint32_t max, struct index_entry *entries, uint32_t *count)
{
    struct pack_run run;
    struct slice packed;
    enum status status = machine_run_find(machine, queue, offset, &run);
    if (status != STATUS_OK || max == 0) {
        return status;
    }
    if (run.pack_id == 0) {
        entries[(*count)++] = (struct index_entry){.position = run.last_position,
                                                   .body_position = (uint64_t)pack_run_end(&run),
                                                   .store_time_ms = run.last_ms};
        return STATUS_OK;
    }
    const struct machine_events *events = &machine->events;
    status = events->pack_entries == NULL
                 ? STATUS_HISTORY_UNAVAILABLE
                 : events->pack_entries(events->context, machine->index_scope, &run, &packed);
    if (status != STATUS_OK) {
        return fail(machine, status);
    }
    // Stop at the first offset that the log still has, because only the ordinary index entries say
    // where to read it there.
    int64_t local = queue_local_first(queue);
    for (; *count < max && offset < pack_run_end(&run) && offset < local; offset++) {
        struct pack_entry entry;
        if (!pack_entry_read(&run, packed, offset, &entry)) {
            return fail(machine, STATUS_HISTORY_CORRUPT);
        }
        entries[(*count)++] = (struct index_entry){.position = entry.position,
                                                   .body_position = entry.position,
                                                   .size = entry.size,
                                                   .tags_hash = entry.tags_hash,
                                                   .store_time_ms = entry.time_ms};
    }
    return STATUS_OK;
}

enum status machine_queue_peek(struct machine *machine, const struct queue *queue, int64_t offset,
                               struct index_entry *entry)
{
    ASSERT(offset >= queue->offset_first && offset < queue->offset_next);
    if (offset >= queue_local_first(queue)) {
        uint32_t count;
        return machine_queue_read(machine, queue, offset, 1, entry, &count);
    }
    struct pack_run run;
    enum status status = machine_run_find(machine, queue, offset, &run);
    if (status == STATUS_OK) {
        bool last = offset + 1 == pack_run_end(&run);
        *entry = (struct index_entry){.position = last ? run.last_position : run.first_position,
                                      .store_time_ms = last ? run.last_ms : run.first_ms};
    }
    return status;
}

static enum status recall(struct machine *machine, const struct queue *queue, int64_t offset,
                          struct queue_memo *memo, bool time, uint64_t *value)
{
    if (memo->offset_after != offset + 1) {
        struct index_entry entry;
        enum status status = machine_queue_peek(machine, queue, offset, &entry);
        if (status != STATUS_OK) {
            return status;
        }
        *memo = (struct queue_memo){offset + 1, time ? entry.store_time_ms : entry.position};
    }
    *value = memo->value;
    return STATUS_OK;
}

enum status machine_queue_unpacked(struct machine *machine, const struct queue *queue,
                                   uint64_t *position)
{
    return recall(machine, queue, queue_packed_end(queue), &queue_history_of(queue)->unpacked,
                  false, position);
}

enum status machine_queue_oldest(struct machine *machine, const struct queue *queue,
                                 uint64_t *time_ms)
{
    return recall(machine, queue, queue->offset_first, &queue_history_of(queue)->oldest, true,
                  time_ms);
}
