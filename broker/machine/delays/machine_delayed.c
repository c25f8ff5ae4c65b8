/* Delayed messages: one schedule, ordered by time, of messages that are in the log but not visible.
 *
 * A message is written once. When its time has come by the log's clock, whoever leads says FIRE,
 * and apply makes the stored bytes visible at FIRE's place: once, whatever how many leaders say it.
 */
#include "broker/machine/delays/delay_rows.h"

#include "broker/machine/delays/timer_index.h"
#include "broker/machine/queues/key_window.h"
#include "broker/machine/queues/late_copies.h"
#include "broker/machine/queues/window.h"
#include "common/remoting/message.h"

void apply_delayed(struct machine *machine, const struct operation *operation,
                   struct operation_result *result)
{
    struct slice bytes = operation->delayed.message;
    struct message message;
    struct queue *queue;
    size_t size;
    if (message_decode(bytes, &message, &size) != STATUS_OK || size != bytes.size ||
        message.prepared_offset != DELAYED_PREPARED_OFFSET) {
        result->status = STATUS_MESSAGE_ILLEGAL;
        return;
    }
    result->status = message_queue_find(machine, message.topic, message.queue_id, &queue);
    if (result->status == STATUS_OK &&
        (!delayed_has_room(machine) || window_needs_comparison(machine, operation, bytes))) {
        result->status = STATUS_OVERLOADED;
    }
    if (result->status == STATUS_OK && key_window_rejects(machine, queue->topic, &message)) {
        result->status = STATUS_BUSY;
    }
    uint64_t due_ms = delay_end_ms(machine, &operation->delayed.delay);
    if (result->status == STATUS_OK && (late_copy_is_recalled(machine, &message) ||
                                        late_copy_is_cancelled(machine, &message, due_ms))) {
        result->status = STATUS_RECALLED;
    }
    if (result->status != STATUS_OK) {
        return;
    }
    struct message_terms terms;
    message_terms_read(message.properties, topic_hash_of(queue->topic), &terms);
    const struct arrival arrival = window_arrival(machine, queue->topic, bytes, terms.unique_key);
    result->message.count = 1;
    if (window_repeats(machine, &arrival, result)) {
        late_copies_note_retry(machine, &message, result->message.position);
        return;
    }
    const struct hidden_message hidden = {
        .position = position_within(machine, operation, bytes.data),
        .size = (uint32_t)size,
        .crc = stored_message_crc(bytes),
        .tags_hash = terms.tags_hash,
        .keys = terms.keys,
        .key_count = terms.key_count,
        .recallable = true,
    };
    result->message.queue_offset = (int64_t)machine->meta.counters.delayed;
    result->message.position = hidden.position;
    result->message.queue_id = queue->id;
    window_add(machine, &arrival, machine->meta.clock_ms, result);
    timer_index_add(machine, queue->topic, &message, hidden.position, due_ms);
    delayed_add(machine, queue->topic, queue->id, &hidden, due_ms);
    lmq_delayed_add(machine, queue->topic, &message, hidden.position);
}

/* A commit is never refused, so a half with a delay has its place from the beginning. */
bool delayed_has_room(const struct machine *machine)
{
    const struct machine_counters *counters = &machine->meta.counters;
    uint64_t max = machine->feature_level >= FEATURE_LEVEL_3 ? DELAYED_PAGED_MAX : DELAYED_MAX;
    return counters->delayed_waiting + counters->delayed_halves < max;
}

uint64_t delay_end_ms(const struct machine *machine, const struct delay *delay)
{
    uint64_t now_ms = machine->meta.clock_ms;
    uint64_t latest_ms = now_ms + DELAY_MAX_MS;
    if (delay->absolute) {
        return delay->ms < latest_ms ? delay->ms : latest_ms;
    }
    return delay->ms < DELAY_MAX_MS ? now_ms + delay->ms : latest_ms;
}

void delayed_add(struct machine *machine, struct topic *topic, int32_t queue_id,
                 const struct hidden_message *message, uint64_t due_ms)
{
    struct delayed_row row = {
        .position = message->position,
        .size = message->size,
        .crc = message->crc,
        .queue_id = queue_id,
        .topic_id = topic->id,
        .tags_hash = message->tags_hash,
        .due_ms = due_ms,
        .stored_ms = machine->meta.clock_ms,
        .recallable = message->recallable,
        .key_count = message->key_count,
    };
    memcpy(row.keys, message->keys, message->key_count * sizeof *row.keys);
    if (machine->feature_level >= FEATURE_LEVEL_3) {
        waiting_add(machine, &row);
    } else {
        resident_add(machine, topic, &row);
    }
    if (!row.recallable) {
        timer_index_add_row(machine, &row);
    }
    machine->meta.counters.delayed++;
}

static void delayed_remove(struct machine *machine, const struct waiting *delayed)
{
    lmq_delayed_remove(machine, delayed->row.topic_id, delayed->row.position);
    if (delayed->resident != NULL) {
        resident_remove(machine, delayed->resident);
    } else {
        waiting_delete(machine, delayed);
    }
}

void delayed_topic_deleted(struct machine *machine, struct topic *topic)
{
    resident_topic_deleted(machine, topic);
    delay_topic_deleted(machine, topic);
}

/* The waiting message that an operation names. Errors as paged_get(). */
static enum status find_named(const struct machine *machine, const struct operation *operation,
                              struct waiting *out)
{
    switch (operation->type) {
    case OPERATION_FIRE:
        return waiting_find(machine, operation->fire.position, out);
    case OPERATION_RECALL:
        return waiting_find(machine, operation->recall.position, out);
    case OPERATION_REVOKE:
        return waiting_find(machine, operation->revoke.position, out);
    case OPERATION_RELOCATE:
    case OPERATION_RELOCATE_PINNED:
        return waiting_find(machine, operation->relocate.position, out);
    case OPERATION_FIRE_DUE: {
        const struct operation_fire_due *fire = &operation->fire_due;
        struct key key = key_schedule(fire->topic_id, fire->due_ms, fire->position);
        return waiting_get(machine, &key, out);
    }
    default:
        UNREACHABLE();
    }
}

void delayed_foresee(const struct machine *machine, const struct operation *operation)
{
    struct waiting waiting;
    if (find_named(machine, operation, &waiting) != STATUS_OK) {
        return;
    }
    lmq_delayed_foresee(machine, waiting.row.topic_id, waiting.row.position);
    // Once an earlier operation has removed it, this one looks among the parked ones too.
    if (operation->type != OPERATION_FIRE_DUE) {
        waiting_foresee_gone(machine, waiting.row.position);
    }
}

/* --- Firing ------------------------------------------------------------------------------- */

/* NULL if the message has gone with its topic. A commit was never visible, and twins in groups that
 * keep the topic may have given way to it, so it goes where expired half messages go. */
static struct queue *target_of(const struct machine *machine, struct delayed_row *row)
{
    struct topic *topic = topic_by_id(machine, row->topic_id);
    if (topic != NULL) {
        return &topic->queues[row->queue_id];
    }
    row->key_count = 0; // Its keys are hashed for the topic that it leaves.
    topic = row->recallable ? NULL : topic_find(machine, slice_text(TOPIC_CHECK_EXPIRED));
    return topic == NULL || topic->queue_count == 0 ? NULL : &topic->queues[0];
}

/* Lets the sender's message id lead to where a parked message has returned. */
static void note_return(struct machine *machine, const struct delayed_row *row, uint64_t position)
{
    uint8_t key[8];
    le64_put(key, row->position);
    const struct index_entry entry = {
        .position = position,
        .body_position = position,
        .size = row->size,
        .crc = row->crc,
        .store_time_ms = machine->meta.clock_ms,
    };
    key_add(machine,
            message_key_hash(map_hash(slice_text(TOPIC_OF_PARKED)), slice_of(key, sizeof key)),
            &entry);
}

static enum status fire_check(const struct machine *machine, const struct operation *operation,
                              const struct waiting *delayed)
{
    const struct delayed_row *row = &delayed->row;
    if (row->due_ms > machine->meta.clock_ms && topic_by_id(machine, row->topic_id) != NULL) {
        return STATUS_INVALID_ARGUMENT; // Said by a leader whose clock was ahead.
    }
    struct slice message =
        operation->type == OPERATION_FIRE_DUE ? operation->fire_due.message : slice_of(NULL, 0);
    if (delayed->parked != (message.size > 0)) {
        return STATUS_STALE; // Parked since the leader looked.
    }
    return !delayed->parked ||
                   (message.size == row->size && stored_message_crc(message) == row->crc)
               ? STATUS_OK
               : STATUS_MESSAGE_ILLEGAL;
}

void apply_fire(struct machine *machine, const struct operation *operation,
                struct operation_result *result)
{
    struct waiting delayed;
    struct delayed_row *row = &delayed.row;
    result->status = find_named(machine, operation, &delayed);
    if (result->status != STATUS_OK) {
        return; // Fired before, or gone with its topic.
    }
    struct queue *queue = target_of(machine, row);
    if (queue == NULL) {
        machine->meta.counters.delayed_dropped += !row->recallable; // The others were counted.
        delayed_remove(machine, &delayed);
        return;
    }
    result->status = fire_check(machine, operation, &delayed);
    if (result->status != STATUS_OK) {
        return;
    }
    uint64_t position = machine->entry_position + operation->offset;
    if (delayed.parked) {
        position = position_within(machine, operation, operation->fire_due.message.data);
        note_return(machine, row, position);
    }
    const struct hidden_message message = {
        .position = delayed.parked ? position : row->position,
        .size = row->size,
        .crc = row->crc,
        .tags_hash = row->tags_hash,
        .keys = row->keys,
        .key_count = row->key_count,
    };
    result->message.queue_offset = message_show(machine, queue, &message, position);
    lmq_delayed_fire(machine, queue, result->message.queue_offset, row->position);
    result->message.position = position;
    result->message.count = 1;
    result->message.queue_id = queue->id;
    machine->meta.counters.delayed_fired++;
    delayed_remove(machine, &delayed);
}

/* --- Recalling ---------------------------------------------------------------------------- */

static bool has_key(const struct delayed_row *delayed, uint64_t hash)
{
    for (uint32_t i = 0; i < delayed->key_count; i++) {
        if (delayed->keys[i] == hash) {
            return true;
        }
    }
    return false;
}

/* What has fired cannot be recalled; what is recalled does not fire. */
static void take_back(struct machine *machine, const struct operation *operation,
                      const struct operation_recall *recall, struct operation_result *result)
{
    const struct topic *topic = topic_find(machine, recall->topic);
    struct waiting delayed;
    if (find_named(machine, operation, &delayed) != STATUS_OK || !delayed.row.recallable ||
        topic == NULL || topic->id != delayed.row.topic_id ||
        !has_key(&delayed.row, message_key_hash(topic_hash_of(topic), recall->unique_key))) {
        result->status = STATUS_NOT_FOUND;
        return;
    }
    result->status = STATUS_OK;
    machine->meta.counters.delayed_dropped++;
    if (operation->type == OPERATION_REVOKE) {
        timer_index_note_revoked(machine, operation, delayed.row.due_ms);
    }
    if (operation->version >= VERSION_SECOND || operation->type == OPERATION_REVOKE) {
        unique_end(machine, topic, recall->unique_key, delayed.row.position);
        window_withdraw(machine, topic->id, delayed.row.position);
    }
    delayed_remove(machine, &delayed);
}

void apply_recall(struct machine *machine, const struct operation *operation,
                  struct operation_result *result)
{
    take_back(machine, operation, &operation->recall, result);
}

void apply_revoke(struct machine *machine, const struct operation *operation,
                  struct operation_result *result)
{
    const struct operation_revoke *revoke = &operation->revoke;
    const struct operation_recall recall = {revoke->position, revoke->topic, revoke->key};
    if (revoke->position == 0) {
        result->status = STATUS_OK;
    } else if (mirror_phase_is_passive(mirror_standing(machine).phase)) {
        result->status = STATUS_MIRRORING; // The source would still fire it.
    } else if (mirror_standing(machine).fence != FENCE_NONE) {
        result->status = STATUS_FENCED;
    } else {
        take_back(machine, operation, &recall, result);
    }
    if (result->status == STATUS_OK) {
        result->message.position =
            late_copies_ban(machine, revoke, machine->entry_position + operation->offset);
    }
}

void delayed_withdraw(struct machine *machine, uint64_t position)
{
    struct waiting delayed;
    if (waiting_find(machine, position, &delayed) == STATUS_OK) {
        // The recallable ones of a deleted topic were counted with it.
        machine->meta.counters.delayed_dropped +=
            !delayed.row.recallable || topic_by_id(machine, delayed.row.topic_id) != NULL;
        window_withdraw(machine, delayed.row.topic_id, position);
        delayed_remove(machine, &delayed);
    }
}

void delayed_foresee_withdrawal(const struct machine *machine, uint64_t position)
{
    struct waiting waiting;
    if (waiting_find(machine, position, &waiting) == STATUS_OK) {
        waiting_foresee_gone(machine, position);
    }
}
