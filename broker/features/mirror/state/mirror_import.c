/* Applies IMPORT, which stores the source's messages at the queue offsets that they have there.
 *
 * Each message keeps its store time. Its index entry has the highest time so far in its queue, so a
 * search by time finds the first message at or after that time even if store times step back. */
#include "broker/features/mirror/state/mirror_internal.h"
#include "broker/machine/queues/window.h"
#include "broker/machine/segments/imports.h"
#include "broker/machine/transactions/foreign_halves.h"

/* An indexed store time is at most AHEAD_MAX_MS ahead of the log's clock, or it would hide all
 * later messages from a search by time. */
enum { AHEAD_MAX_MS = 60 * 1000, SECOND_MS = 1000 };

static bool fits(const struct message *message, size_t size, const struct operation_mirror *import,
                 uint32_t ordinal)
{
    const int32_t foreign = SYS_FLAG_BORN_HOST_V6 | SYS_FLAG_STORE_HOST_V6 | SYS_FLAG_INNER_BATCH;
    return size <= MESSAGE_SIZE_MAX && (message->sys_flag & foreign) == 0 &&
           message->store_host.port == IMPORTED_STORE_PORT && message->store_time_ms >= 0 &&
           (uint64_t)message->queue_offset == import->first_offset + ordinal &&
           (uint64_t)message->queue_id == import->queue_id &&
           slice_equals(message->topic, import->name);
}

static bool all_fit(const struct operation_mirror *import)
{
    struct message message;
    size_t size;
    uint32_t count = 0;
    for (struct slice rest = import->data; rest.size > 0; rest = slice_from(rest, size)) {
        if (count == BATCH_MESSAGES_MAX || message_decode(rest, &message, &size) != STATUS_OK ||
            !fits(&message, size, import, count++)) {
            return false;
        }
    }
    return true;
}

/* Adds an imported message to the deduplication window, because a producer that got no response
 * from the source may send it again after the switch. */
static void remember_unique(struct machine *machine, const struct queue *queue, struct slice bytes,
                            struct slice unique_key, const struct index_entry *entry)
{
    uint64_t window_ms = (uint64_t)queue->topic->unique_window_s * SECOND_MS;
    if (entry->store_time_ms + window_ms > machine->meta.clock_ms) {
        const struct operation_result answer = {.message = {.queue_offset = queue->offset_next - 1,
                                                            .position = entry->position,
                                                            .queue_id = queue->id}};
        const struct arrival arrival = window_arrival(machine, queue->topic, bytes, unique_key);
        window_add(machine, &arrival, machine->meta.clock_ms, &answer);
    }
}

static void append(struct machine *machine, const struct operation *operation, struct queue *queue,
                   struct mirrored_queue *row, struct slice *rest)
{
    struct mirror *mirror = machine->mirror;
    struct message message;
    struct message_terms terms;
    size_t size;
    enum status status = message_decode(*rest, &message, &size);
    ASSERT(status == STATUS_OK && message.queue_offset == queue->offset_next);
    message_terms_read(message.properties, topic_hash_of(queue->topic), &terms);
    uint64_t stored_ms = (uint64_t)message.store_time_ms;
    uint64_t bounded_ms = machine->meta.clock_ms + AHEAD_MAX_MS;
    bounded_ms = stored_ms < bounded_ms ? stored_ms : bounded_ms;
    row->latest_ms = bounded_ms > row->latest_ms ? bounded_ms : row->latest_ms;
    row->checksum += mirror_checksum(&message);
    uint64_t position = position_within(machine, operation, rest->data);
    struct index_entry entry = {
        .position = position,
        .body_position = position,
        .size = (uint32_t)size,
        .crc = stored_message_crc(slice_of(rest->data, size)),
        .tags_hash = terms.tags_hash,
        .store_time_ms = row->latest_ms,
    };
    queue_append(machine, queue, &entry);
    if ((operation->mirror.flags & MIRROR_DISPATCHES) != 0) {
        lite_dispatch(machine, &message, &entry);
    }
    entry.store_time_ms = bounded_ms;
    for (uint32_t k = 0; k < terms.key_count; k++) {
        key_add(machine, terms.keys[k], &entry);
    }
    remember_unique(machine, queue, *rest, terms.unique_key, &entry);
    if ((message.sys_flag & SYS_FLAG_TRANSACTION_MASK) == SYS_FLAG_COMMIT &&
        message.reconsume_times == 0) {
        transaction_note_foreign_commit(machine, &message, &terms, queue->topic, &entry);
    }
    machine->meta.counters.messages++;
    machine->meta.counters.message_bytes += size;
    mirror->messages++;
    mirror->bytes += size;
    mirror->last_store_ms = bounded_ms > mirror->last_store_ms ? bounded_ms : mirror->last_store_ms;
    mirror->import_end = position + size;
    topic_note_import(machine, queue->topic, position + size);
    if ((uint64_t)message.physical_offset > mirror->source_end) {
        mirror->source_end = (uint64_t)message.physical_offset;
    }
    *rest = slice_from(*rest, size);
}

/* Whether the import may be applied. It must begin at the queue's end, or beyond it if the queue
 * never had a message or the import declares the gap. */
static bool continues(const struct operation_mirror *import, const struct queue *queue, bool begun)
{
    uint64_t end = (uint64_t)queue->offset_next;
    bool over_gap = (import->flags & MIRROR_OVER_GAP) != 0 && import->expected == end;
    return import->first_offset == end || (import->first_offset > end && (!begun || over_gap));
}

static void jump(struct machine *machine, struct queue *queue, int64_t offset, bool begun)
{
    // This drops the queue's messages, so the group must not be serving them.
    ASSERT(mirror_phase_follows(machine->mirror->phase) && offset > queue->offset_next);
    if (begun) {
        machine->mirror->gaps++;
        machine->mirror->gap_messages += (uint64_t)(offset - queue->offset_next);
        machine->mirror->dropped_messages += (uint64_t)(queue->offset_next - queue->offset_first);
    }
    queue_begin_at(machine, queue, offset);
    STATE_RAISE(front_deleted, machine, queue, offset);
}

void apply_import(struct machine *machine, const struct operation *operation,
                  struct operation_result *result)
{
    const struct operation_mirror *import = &operation->mirror;
    struct topic *topic = topic_find(machine, import->name);
    if (topic == NULL || import->queue_id >= QUEUES_PER_TOPIC_MAX ||
        import->queue_id >= topic->queue_count) {
        result->status = topic == NULL ? STATUS_TOPIC_UNKNOWN : STATUS_QUEUE_INVALID;
        return;
    }
    if (import->first_offset > OFFSET_MAX - BATCH_MESSAGES_MAX || !all_fit(import)) {
        result->status = STATUS_MESSAGE_ILLEGAL;
        return;
    }
    struct queue *queue = &topic->queues[import->queue_id];
    struct mirrored_queue row;
    (void)mirror_found(machine, mirrored_queue_read(machine, import->name, queue->id, &row));
    bool begun = queue->offset_next > 0;
    result->message.queue_offset = queue->offset_next;
    if (!continues(import, queue, begun)) {
        result->status = STATUS_MIRROR_OFFSET;
        return;
    }
    if ((int64_t)import->first_offset > queue->offset_next) {
        jump(machine, queue, (int64_t)import->first_offset, begun);
        row.since = queue->offset_next;
        row.checksum = 0;
    }
    for (struct slice rest = import->data; rest.size > 0; result->message.count++) {
        append(machine, operation, queue, &row, &rest);
    }
    mirrored_queue_write(machine, &row);
    result->status = STATUS_OK;
    result->message.queue_offset = queue->offset_next;
}

void import_foresee(const struct machine *machine, const struct operation *operation)
{
    const struct operation_mirror *import = &operation->mirror;
    struct mirrored_queue row;
    struct message message;
    size_t size;
    enum status status =
        mirrored_queue_read(machine, import->name, (int32_t)import->queue_id, &row);
    (void)status; // The read only has to record a cache miss in the index_scope.
    if ((import->flags & MIRROR_DISPATCHES) == 0) {
        return;
    }
    for (struct slice rest = import->data; message_decode(rest, &message, &size) == STATUS_OK;
         rest = slice_from(rest, size)) {
        lite_dispatch_foresee(machine, &message);
    }
}
