/* Applies CARRY, which brings the source's state that is in no queue: consumer offsets, pops, half
 * messages and delays. Records are independent: a rejected one changes nothing, and does not affect
 * the others. */
#include "broker/features/lite/state/lite_life.h"
#include "broker/features/mirror/state/mirror_internal.h"
#include "broker/features/mirror/state/mirror_lite.h"
#include "broker/machine/delays/timer_index.h"
#include "broker/machine/queues/window.h"
#include "broker/machine/transactions/foreign_halves.h"

#include <stdlib.h>

static bool is_name(struct slice text)
{
    struct name name;
    return text.size > 0 && name_set(&name, text);
}

/* --- Offsets and pops --------------------------------------------------------------------- */

/* Returns a LITE_SEEK operation that sets the record's offset, or NULL if the record names no valid
 * lite queue. The caller frees it. */
static struct operation *seek_of(const struct machine *machine, const struct operation *carry,
                                 const struct mirror_record *record)
{
    const struct operation_lite lite = {.offset = record->offset,
                                        .topic = record->topic,
                                        .names = record->lite,
                                        .group = record->group};
    if (!operation_body_valid(OPERATION_LITE_SEEK, &lite)) {
        return NULL;
    }
    struct operation *seek = mem_alloc(sizeof *seek);
    seek->type = OPERATION_LITE_SEEK;
    seek->offset = carry->offset;
    seek->lite = lite;
    int64_t end = mirror_lite_ordered_end(machine, (struct lite_place){lite.topic, lite.names});
    seek->lite.offset = lite.offset < end ? lite.offset : end;
    return seek;
}

enum status carry_lite_offset(struct machine *machine, const struct operation *carry,
                              const struct mirror_record *record)
{
    struct operation_result result = {.status = STATUS_INVALID_ARGUMENT};
    struct operation *seek = seek_of(machine, carry, record);
    if (seek != NULL) {
        apply_lite_seek(machine, seek, &result);
    }
    free(seek);
    return result.status;
}

static enum status find_topic(const struct machine *machine, const struct mirror_record *record,
                              struct topic **topic)
{
    *topic = topic_find(machine, record->topic);
    if (*topic == NULL) {
        return STATUS_TOPIC_UNKNOWN;
    }
    if (record->queue_id < 0 || (uint32_t)record->queue_id >= (*topic)->queue_count) {
        return STATUS_QUEUE_INVALID;
    }
    if (!is_name(record->group)) {
        return STATUS_GROUP_INVALID;
    }
    return record->offset >= 0 && record->offset < OFFSET_MAX ? STATUS_OK : STATUS_INVALID_ARGUMENT;
}

enum status carry_offset(struct machine *machine, const struct operation *carry,
                         const struct mirror_record *record)
{
    struct topic *topic;
    enum status status = find_topic(machine, record, &topic);
    (void)carry;
    if (status != STATUS_OK) {
        return status;
    }
    return offset_move(machine, record->group, topic, record->queue_id, record->offset);
}

enum status carry_pop(struct machine *machine, const struct operation *carry,
                      const struct mirror_record *record)
{
    (void)carry;
    if (record->kind == MIRROR_POPS_CLEAR) {
        ASSERT(mirror_phase_follows(machine->mirror->phase));
        popped_drop_all(machine);
        machine->mirror->pops = 0;
        return STATUS_OK;
    }
    struct topic *topic;
    enum status status = find_topic(machine, record, &topic);
    if (status != STATUS_OK) {
        return status;
    }
    status = popped_carry(machine, topic, record);
    machine->mirror->pops = machine->popped_count;
    return status;
}

/* --- Half messages and delays ------------------------------------------------------------- */

static void withdraw(struct machine *machine, uint64_t key, const struct carried *carried)
{
    ASSERT(mirror_phase_follows(machine->mirror->phase));
    if (carried->kind == MIRROR_HALF) {
        transaction_withdraw(machine, carried->position);
    } else {
        delayed_withdraw(machine, carried->position);
    }
    carried_delete(machine, key, carried);
}

/* The decoded and validated message of a HALF or DELAY record. */
struct cargo {
    struct message message;
    struct message_terms terms;
    struct queue *queue;
    struct hidden_message hidden;
};

static enum status unpack(struct machine *machine, const struct operation *carry,
                          const struct mirror_record *record, struct cargo *cargo)
{
    const int32_t foreign = SYS_FLAG_BORN_HOST_V6 | SYS_FLAG_STORE_HOST_V6 | SYS_FLAG_INNER_BATCH;
    struct message *message = &cargo->message;
    bool recallable = record->kind == MIRROR_DELAY && (record->flags & MIRROR_COMMITTED) == 0;
    size_t size;
    if (message_decode(record->message, message, &size) != STATUS_OK ||
        size != record->message.size || size > MESSAGE_SIZE_MAX ||
        (message->sys_flag & foreign) != 0 || message->store_host.port != 0 ||
        message->prepared_offset != (recallable ? DELAYED_PREPARED_OFFSET : 0)) {
        return STATUS_MESSAGE_ILLEGAL;
    }
    enum status status =
        message_queue_find(machine, message->topic, message->queue_id, &cargo->queue);
    if (status != STATUS_OK) {
        return status;
    }
    message_terms_read(message->properties, topic_hash_of(cargo->queue->topic), &cargo->terms);
    cargo->hidden = (struct hidden_message){
        .position = position_within(machine, carry, record->message.data),
        .size = (uint32_t)size,
        .crc = stored_message_crc(record->message),
        .tags_hash = cargo->terms.tags_hash,
        .keys = cargo->terms.keys,
        .key_count = cargo->terms.key_count,
        .recallable = recallable,
    };
    return STATUS_OK;
}

static enum status carry_half(struct machine *machine, const struct operation *carry,
                              const struct mirror_record *record, const struct cargo *cargo)
{
    uint64_t now_ms = machine->meta.clock_ms;
    const struct foreign_half half = {
        .message = &cargo->message,
        .terms = &cargo->terms,
        .queue = cargo->queue,
        .bytes = record->message,
        .position = cargo->hidden.position,
        .delay = {record->delay_ms, (record->flags & MIRROR_ABSOLUTE) != 0},
        .stored_ms = record->time_ms == 0 || record->time_ms > now_ms ? now_ms : record->time_ms,
        .first_check_ms = carry->mirror.first_check_ms,
        .attempts = record->count,
        .expired = (record->flags & MIRROR_EXPIRED) != 0,
    };
    struct carried carried = {.kind = MIRROR_HALF, .half_offset = record->offset};
    enum status status = transaction_carry(machine, &half, &carried.position);
    if (status == STATUS_OK) {
        carried_write(machine, record->key, &carried);
    }
    return status == STATUS_TRANSACTION_DECIDED ? STATUS_OK : status;
}

/* Indexes a copied delayed message, because its producer may retry or recall it after the switch.
 * Its age in the deduplication window comes from its born time, the only one known. */
static void remember_timer(struct machine *machine, const struct mirror_record *record,
                           const struct cargo *cargo, uint64_t due_ms)
{
    const struct topic *topic = cargo->queue->topic;
    const struct arrival arrival =
        window_arrival(machine, topic, record->message, cargo->terms.unique_key);
    const struct operation_result answer = {
        .message = {.position = cargo->hidden.position, .queue_id = cargo->queue->id}};
    uint64_t born_ms = (uint64_t)cargo->message.born_time_ms;
    uint64_t now_ms = machine->meta.clock_ms;
    window_add(machine, &arrival, born_ms < now_ms ? born_ms : now_ms, &answer);
    timer_index_add(machine, topic, &cargo->message, cargo->hidden.position, due_ms);
}

/* Adds a delayed message from the source. `half` is the half message with the same key, which its
 * commit turned into this delay; or NULL. */
static enum status carry_delay(struct machine *machine, const struct mirror_record *record,
                               const struct cargo *cargo, const struct carried *half)
{
    if (record->time_ms > machine->meta.clock_ms + DELAY_MAX_MS) {
        return STATUS_INVALID_ARGUMENT;
    }
    if (!delayed_has_room(machine)) {
        return STATUS_OVERLOADED;
    }
    if (half != NULL) {
        withdraw(machine, record->key, half);
    }
    const struct hidden_message *hidden = &cargo->hidden;
    const struct carried carried = {.kind = MIRROR_DELAY,
                                    .position = hidden->position,
                                    .due_ms = record->time_ms > 0 ? record->time_ms : 1};
    delayed_add(machine, cargo->queue->topic, cargo->queue->id, hidden, carried.due_ms);
    lmq_delayed_add(machine, cargo->queue->topic, &cargo->message, hidden->position);
    carried_write(machine, record->key, &carried);
    if (hidden->recallable && machine_has(machine, CAPABILITY_CLUSTER_RECALLS)) {
        remember_timer(machine, record, cargo, carried.due_ms);
    }
    if (!hidden->recallable) {
        const struct index_entry entry = {.position = hidden->position,
                                          .body_position = hidden->position,
                                          .size = hidden->size,
                                          .crc = hidden->crc};
        transaction_note_foreign_commit(machine, &cargo->message, &cargo->terms,
                                        cargo->queue->topic, &entry);
    }
    return STATUS_OK;
}

enum status carry_message(struct machine *machine, const struct operation *carry,
                          const struct mirror_record *record)
{
    struct carried carried;
    struct cargo cargo;
    bool known = mirror_found(machine, machine_carried_find(machine, record->key, &carried));
    if (record->kind == MIRROR_WITHDRAW) {
        if (known) {
            withdraw(machine, record->key, &carried);
        }
        return STATUS_OK;
    }
    if (known && (carried.kind == MIRROR_DELAY || record->kind == MIRROR_HALF)) {
        return STATUS_OK;
    }
    enum status status = unpack(machine, carry, record, &cargo);
    if (status != STATUS_OK) {
        return status;
    }
    return record->kind == MIRROR_HALF
               ? carry_half(machine, carry, record, &cargo)
               : carry_delay(machine, record, &cargo, known ? &carried : NULL);
}

/* --- The operation ------------------------------------------------------------------------ */

static enum state_kind_id owner_of(const struct mirror_record *record)
{
    switch (record->kind) {
    case MIRROR_OFFSET:
        return record->lite.size > 0 ? STATE_CURSORS : STATE_OFFSETS;
    case MIRROR_POP:
    case MIRROR_POPS_CLEAR:
        return STATE_POPS;
    case MIRROR_HALF:
        return STATE_TRANSACTIONS;
    case MIRROR_DELAY:
    case MIRROR_WITHDRAW:
        // A withdrawal may also name a half message, but both kinds use the same handler.
        return STATE_DELAYS;
    }
    UNREACHABLE();
}

static bool all_decode(struct slice records)
{
    struct mirror_record record;
    enum status status = STATUS_OK;
    for (uint32_t count = 0; status == STATUS_OK && count <= MIRROR_RECORDS_MAX; count++) {
        status = mirror_record_next(&records, &record);
    }
    return status == STATUS_NOT_FOUND;
}

void apply_carry(struct machine *machine, const struct operation *operation,
                 struct operation_result *result)
{
    struct slice rest = operation->mirror.data;
    struct mirror_record record;
    result->status = all_decode(rest) ? STATUS_OK : STATUS_MALFORMED;
    for (uint32_t i = 0;
         result->status == STATUS_OK && mirror_record_next(&rest, &record) == STATUS_OK; i++) {
        enum status status = state_kinds[owner_of(&record)]->carry.run(machine, operation, &record);
        if (status != STATUS_OK && result->carry.rejected++ == 0) {
            result->carry.first = i;
            result->carry.why = status;
        }
    }
}

void carry_foresee(const struct machine *machine, const struct operation *operation)
{
    struct slice rest = operation->mirror.data;
    struct mirror_record record;
    struct carried carried;
    while (mirror_record_next(&rest, &record) == STATUS_OK) {
        if (record.kind == MIRROR_OFFSET && record.lite.size > 0) {
            struct operation *seek = seek_of(machine, operation, &record);
            if (seek != NULL) {
                lite_foresee(machine, seek);
            }
            free(seek);
        } else if (record.kind >= MIRROR_HALF && record.kind <= MIRROR_WITHDRAW &&
                   machine_carried_find(machine, record.key, &carried) == STATUS_OK &&
                   record.kind == MIRROR_WITHDRAW && carried.kind == MIRROR_DELAY) {
            delayed_foresee_withdrawal(machine, carried.position);
        }
    }
}
