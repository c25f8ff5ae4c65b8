/* REFILL: the messages of a restored topic take the offsets and store times that they had. */
#include "broker/machine/backup_life.h"
#include "broker/machine/machine_internal.h"
#include "common/remoting/message.h"

static bool all_fit(const struct operation_refill *refill)
{
    const int32_t foreign = SYS_FLAG_BORN_HOST_V6 | SYS_FLAG_STORE_HOST_V6 | SYS_FLAG_INNER_BATCH;
    struct message message;
    size_t size;
    uint32_t count = 0;
    for (struct slice rest = refill->messages; rest.size > 0; rest = slice_from(rest, size)) {
        if (count++ == BATCH_MESSAGES_MAX || message_decode(rest, &message, &size) != STATUS_OK ||
            size > MESSAGE_SIZE_MAX || (message.sys_flag & foreign) != 0 ||
            message.store_host.port != IMPORTED_STORE_PORT || message.store_time_ms < 0 ||
            message.queue_id != refill->queue_id || !slice_equals(message.topic, refill->topic)) {
            return false;
        }
    }
    return refill->offset <= OFFSET_MAX - BATCH_MESSAGES_MAX;
}

/* Returns the size of the first message of `rest`, which it appends. */
static size_t append(struct machine *machine, const struct operation *operation,
                     struct queue *queue, struct slice rest)
{
    struct message message;
    struct message_terms terms;
    size_t size;
    enum status status = message_decode(rest, &message, &size);
    ASSERT(status == STATUS_OK);
    message_terms_read(message.properties, topic_hash_of(queue->topic), &terms);
    uint64_t stored_ms = (uint64_t)message.store_time_ms;
    uint64_t position = position_within(machine, operation, rest.data);
    const struct index_entry entry = {
        .position = position,
        .body_position = position,
        .size = (uint32_t)size,
        .crc = stored_message_crc(slice_of(rest.data, size)),
        .tags_hash = terms.tags_hash,
        // A time ahead of the log's would hide later messages from a search by time.
        .store_time_ms = stored_ms < machine->meta.clock_ms ? stored_ms : machine->meta.clock_ms,
    };
    queue_append(machine, queue, &entry);
    for (uint32_t k = 0; k < terms.key_count; k++) {
        key_add(machine, terms.keys[k], &entry);
    }
    machine->meta.counters.messages++;
    machine->meta.counters.message_bytes += size;
    machine->backup.refill_end = position + size;
    return size;
}

void apply_refill(struct machine *machine, const struct operation *operation,
                  struct operation_result *result)
{
    const struct operation_refill *refill = &operation->refill;
    struct topic *topic = topic_find(machine, refill->topic);
    if (topic == NULL || (uint32_t)refill->queue_id >= topic->queue_count) {
        result->status = topic == NULL ? STATUS_TOPIC_UNKNOWN : STATUS_QUEUE_INVALID;
        return;
    }
    struct queue *queue = &topic->queues[refill->queue_id];
    result->message.queue_offset = queue->offset_next;
    if (!all_fit(refill)) {
        result->status = STATUS_MESSAGE_ILLEGAL;
        return;
    }
    if (refill->offset != queue->offset_next && queue->offset_next != 0) {
        result->status = STATUS_MIRROR_OFFSET;
        return;
    }
    if (refill->offset > queue->offset_next) {
        queue_begin_at(machine, queue, refill->offset);
        STATE_RAISE(front_deleted, machine, queue, refill->offset);
    }
    for (struct slice rest = refill->messages; rest.size > 0; result->message.count++) {
        rest = slice_from(rest, append(machine, operation, queue, rest));
    }
    result->message.queue_offset = queue->offset_next;
}
