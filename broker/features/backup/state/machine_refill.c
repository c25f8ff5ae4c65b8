/* Applies REFILL and REFILL_LITE, which give the messages of a restored topic their original
 * offsets and store times. */
#include "broker/features/backup/state/backup_life.h"
#include "broker/features/backup/state/backup_state.h"
#include "broker/features/lite/state/lite_life.h"
#include "broker/machine/machine_internal.h"
#include "broker/machine/segments/imports.h"
#include "common/remoting/attributes/lite_names.h"
#include "common/remoting/message.h"
#include "common/remoting/properties.h"

static bool fits(const struct message *message, size_t size, struct slice topic)
{
    const int32_t foreign = SYS_FLAG_BORN_HOST_V6 | SYS_FLAG_STORE_HOST_V6 | SYS_FLAG_INNER_BATCH;
    return size <= MESSAGE_SIZE_MAX && (message->sys_flag & foreign) == 0 &&
           message->store_host.port == IMPORTED_STORE_PORT && message->store_time_ms >= 0 &&
           slice_equals(message->topic, topic);
}

static bool all_fit(const struct operation_refill *refill)
{
    struct message message;
    size_t size;
    uint32_t count = 0;
    for (struct slice rest = refill->messages; rest.size > 0; rest = slice_from(rest, size)) {
        if (count++ == BATCH_MESSAGES_MAX || message_decode(rest, &message, &size) != STATUS_OK ||
            !fits(&message, size, refill->topic) || message.queue_id != refill->queue_id) {
            return false;
        }
    }
    return refill->offset <= OFFSET_MAX - BATCH_MESSAGES_MAX;
}

static void begin_at(struct machine *machine, struct queue *queue, int64_t offset)
{
    if (offset > queue->offset_next) {
        queue_begin_at(machine, queue, offset);
        STATE_RAISE(front_deleted, machine, queue, offset);
    }
}

/* Appends the first message of `rest` to the queue, and returns its index entry. */
static struct index_entry append(struct machine *machine, const struct operation *operation,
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
        // Cap the store time at the log's time, because a time ahead of it would hide later
        // messages from a search by time.
        .store_time_ms = stored_ms < machine->meta.clock_ms ? stored_ms : machine->meta.clock_ms,
    };
    queue_append(machine, queue, &entry);
    for (uint32_t k = 0; k < terms.key_count; k++) {
        key_add(machine, terms.keys[k], &entry);
    }
    machine->meta.counters.messages++;
    machine->meta.counters.message_bytes += size;
    machine->backup->refill_end = position + size;
    topic_note_import(machine, queue->topic, position + size);
    return entry;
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
    begin_at(machine, queue, refill->offset);
    for (struct slice rest = refill->messages; rest.size > 0; result->message.count++) {
        rest = slice_from(rest, append(machine, operation, queue, rest).size);
    }
    result->message.queue_offset = queue->offset_next;
}

/* --- With lite topics --------------------------------------------------------------------- */

struct lite_record {
    uint64_t lite_offset;
    /* The message's lite topic. Not valid if lite_offset is REFILL_NOT_LITE. */
    struct lite_place place;
    struct message message;
    struct slice bytes;
};

/* Takes the next record from *rest. Returns false at the end, and at an invalid record. */
static bool take_record(struct slice topic, struct slice *rest, struct lite_record *record)
{
    size_t size;
    if (rest->size < sizeof(uint64_t) ||
        message_decode(slice_from(*rest, sizeof(uint64_t)), &record->message, &size) != STATUS_OK) {
        return false;
    }
    const struct message *message = &record->message;
    record->lite_offset = le64_get(rest->data);
    record->bytes = slice_of(rest->data + sizeof(uint64_t), size);
    record->place.topic = topic;
    if (!fits(message, size, topic) || message->queue_offset < 0 ||
        message->queue_offset >= OFFSET_MAX ||
        (record->lite_offset != REFILL_NOT_LITE &&
         (record->lite_offset >= OFFSET_MAX ||
          !properties_find(message->properties, PROPERTY_LITE_TOPIC, &record->place.name) ||
          !lite_name_valid(record->place.name)))) {
        return false;
    }
    *rest = slice_from(*rest, sizeof(uint64_t) + size);
    return true;
}

void refill_lite_foresee(const struct machine *machine, const struct operation *operation)
{
    const struct operation_refill_lite *refill = &operation->refill_lite;
    struct lite_record record;
    struct lite_queue queue;
    struct slice rest = refill->messages;
    for (uint32_t i = 0; i < BATCH_MESSAGES_MAX && take_record(refill->topic, &rest, &record);
         i++) {
        if (record.lite_offset != REFILL_NOT_LITE) {
            enum status status = lite_queue_read(machine, record.place, &queue);
            // The read only serves to have a row that is not cached loaded before apply.
            (void)status;
        }
    }
}

/* Validates all records against copies of the queues' end offsets first, because a rejected
 * operation must change nothing. */
static enum status check_records(const struct topic *topic,
                                 const struct operation_refill_lite *refill)
{
    int64_t ends[QUEUES_PER_TOPIC_MAX];
    struct lite_record record;
    struct slice rest = refill->messages;
    ASSERT(topic->queue_count <= QUEUES_PER_TOPIC_MAX);
    for (uint32_t i = 0; i < topic->queue_count; i++) {
        ends[i] = topic->queues[i].offset_next;
    }
    for (uint32_t i = 0; i < BATCH_MESSAGES_MAX && take_record(refill->topic, &rest, &record);
         i++) {
        if ((uint32_t)record.message.queue_id >= topic->queue_count) {
            return STATUS_QUEUE_INVALID;
        }
        int64_t *end = &ends[record.message.queue_id];
        if (*end != 0 && record.message.queue_offset > *end) {
            return STATUS_MIRROR_OFFSET;
        }
        *end = record.message.queue_offset >= *end ? record.message.queue_offset + 1 : *end;
    }
    return rest.size == 0 ? STATUS_OK : STATUS_MESSAGE_ILLEGAL;
}

void apply_refill_lite(struct machine *machine, const struct operation *operation,
                       struct operation_result *result)
{
    const struct operation_refill_lite *refill = &operation->refill_lite;
    struct topic *topic = topic_find(machine, refill->topic);
    struct lite_record record;
    result->status = topic == NULL ? STATUS_TOPIC_UNKNOWN : check_records(topic, refill);
    for (struct slice rest = refill->messages;
         result->status == STATUS_OK && take_record(refill->topic, &rest, &record);) {
        struct queue *queue = &topic->queues[record.message.queue_id];
        int64_t offset = record.message.queue_offset;
        if (offset < queue->offset_next) {
            continue;
        }
        begin_at(machine, queue, offset);
        const struct lite_entry entry = {append(machine, operation, queue, record.bytes), offset,
                                         0};
        if (record.lite_offset != REFILL_NOT_LITE) {
            lite_append(machine, record.place, &entry, (int64_t)record.lite_offset);
        }
    }
}
