/* Popped messages: handed to a consumer, invisible to others until acknowledged or due again.
 *
 * A group's offset in a queue is how far it has popped; what lies below and is not acknowledged
 * has an entry here. It is delivered again from its queue once it is due, without a copy. A
 * delivery is named by (group, topic, queue, offset, time): one that is no longer the last of its
 * message can do nothing. Places hang off their topic, so that they move with its queues. */
#include "broker/machine/consumers/pop_spill.h"
#include "broker/machine/runs/queue_history.h"
#include "common/base/cluster/feature_level.h"

/* Which of the offsets were popped before: those below, [0, *again). False if one is out of order,
 * not in the queue, not popped, or not due. */
static bool offsets_fit(const struct machine *machine, const struct operation_pop *pop,
                        const struct queue *queue, uint32_t *again)
{
    const struct pop_place *place = pop_place_find(machine, pop->group, pop->topic);
    int64_t previous = -1;
    *again = 0;
    for (uint32_t i = 0; i < pop->count; i++) {
        int64_t offset = pop->offsets[i];
        if (offset <= previous || offset < queue->offset_first || offset >= pop->next) {
            return false;
        }
        previous = offset;
        if (offset >= pop->from) {
            continue;
        }
        struct popped copy;
        const struct popped *popped = popped_find_any(machine, place, pop->queue_id, offset, &copy);
        if (popped == NULL || (popped->due.due > machine->meta.clock_ms &&
                               !pop_same_attempt(pop->attempt, popped->attempt))) {
            return false;
        }
        // It becomes resident, and those are kept by rising offset.
        if (popped->paged.is && pop->attempt != POP_UNORDERED &&
            pop_queue_of(place, pop->queue_id)->popped.count > 0) {
            return false;
        }
        *again = i + 1;
    }
    return true;
}

/* An ordered pop overtakes no unacknowledged message that is resident. Paged ones were popped
 * without order, and are left to the proposer. */
static bool keeps_order(const struct machine *machine, const struct operation_pop *pop)
{
    struct machine_popped first[POP_OFFSETS_MAX];
    uint32_t count;
    const struct pop_queue *queue =
        pop_queue_of(pop_place_find(machine, pop->group, pop->topic), pop->queue_id);
    if (pop->attempt == POP_UNORDERED || queue == NULL || queue->popped.count == 0) {
        return true;
    }
    bool kept =
        machine_popped_in_order(machine, pop, machine->meta.clock_ms, pop->count, first, &count);
    for (uint32_t i = 0; kept && i < count; i++) {
        kept = first[i].offset == pop->offsets[i];
    }
    return kept;
}

static enum status pop_check(const struct machine *machine, const struct operation_pop *pop,
                             const struct topic *topic, uint32_t *again)
{
    struct name name;
    int64_t stands = POP_FROM_NOWHERE;
    if (pop->group.size == 0 || !name_set(&name, pop->group)) {
        return STATUS_GROUP_INVALID;
    }
    if (topic == NULL) {
        return STATUS_TOPIC_UNKNOWN;
    }
    if (pop->queue_id < 0 || (uint32_t)pop->queue_id >= topic->queue_count) {
        return STATUS_QUEUE_INVALID;
    }
    if (pop->invisible_ms == 0) {
        return STATUS_INVALID_ARGUMENT; // It would be with two consumers at once.
    }
    const struct queue *queue = &topic->queues[pop->queue_id];
    machine_offset_find(machine, pop->group, pop->topic, pop->queue_id, &stands);
    // A group may stand beyond the end: commits say so.
    bool moves = pop->next != pop->from;
    if (pop->from != stands || pop->next < pop->from || pop->next < 0 ||
        (moves && pop->next > queue->offset_next) || !offsets_fit(machine, pop, queue, again) ||
        !keeps_order(machine, pop)) {
        return STATUS_STALE; // Somebody was quicker.
    }
    uint32_t room = machine_popped_room(machine, pop->group, pop->topic, pop->queue_id,
                                        pop->attempt != POP_UNORDERED);
    return pop->count - *again > room ? STATUS_OVERLOADED : STATUS_OK;
}

/* Its members that still pop have not heard of it yet. What they took and dropped then would be
 * nobody's: the others begin where the group stands. */
static bool is_to_pull(const struct machine *machine, const struct operation *operation)
{
    return (operation->version >= VERSION_SECOND || operation->type == OPERATION_POP_ORDERED) &&
           machine_told_to_pull(machine, operation->pop.group, operation->pop.topic);
}

/* Ordered deliveries are resident, because each one can block the others. */
static struct popped *make_resident(struct machine *machine, const struct popped *copy)
{
    struct popped *popped =
        popped_add(machine, copy->place, copy->queue_id, copy->offset, copy->due.due);
    popped->repeats = copy->repeats;
    popped->pop_ms = copy->pop_ms;
    popped->first_pop_ms = copy->first_pop_ms;
    popped->origin = copy->origin;
    popped->excused = copy->excused;
    spill_remove(machine, copy);
    return popped;
}

static struct popped *take_again(struct machine *machine, struct pop_place *place,
                                 const struct operation_pop *pop, uint32_t i, struct popped *copy)
{
    struct popped *popped = popped_find_any(machine, place, pop->queue_id, pop->offsets[i], copy);
    if (popped->paged.is && pop->attempt != POP_UNORDERED) {
        popped = make_resident(machine, popped);
    }
    const struct machine_popped before = popped_view(popped);
    bool retry = pop_is_retry(pop->attempt, &before);
    if (retry && i == 0 && pop->attempt != POP_UNORDERED) {
        popped_excuse_followers(machine, popped);
    }
    popped->repeats += retry;
    return popped;
}

static struct popped *take_new(struct machine *machine, struct pop_place *place,
                               const struct operation_pop *pop, uint32_t i, struct popped *copy)
{
    struct popped *popped = copy;
    if (machine->feature_level < FEATURE_LEVEL_3 || pop->attempt != POP_UNORDERED ||
        (machine->popped_count < POPPED_NEAR_MAX &&
         pop_queue_of(place, pop->queue_id)->popped.count < POPPED_NEAR_PER_QUEUE_MAX)) {
        popped = popped_add(machine, place, pop->queue_id, pop->offsets[i], 0);
    } else {
        *copy = (struct popped){
            .place = place, .queue_id = pop->queue_id, .offset = pop->offsets[i], .paged.is = true};
    }
    popped->first_pop_ms = machine->meta.clock_ms;
    return popped;
}

void apply_pop(struct machine *machine, const struct operation *operation,
               struct operation_result *result)
{
    const struct operation_pop *pop = &operation->pop;
    uint32_t again = 0;
    struct topic *topic = topic_find(machine, pop->topic);
    result->status = is_to_pull(machine, operation) ? STATUS_NO_PERMISSION
                                                    : pop_check(machine, pop, topic, &again);
    if (result->status == STATUS_OK && pop->next != pop->from) {
        if (pop->from == POP_FROM_NOWHERE) {
            trail_note_start(machine, pop->group, &topic->queues[pop->queue_id],
                             pop->count > 0 ? pop->offsets[0] : pop->next);
        }
        result->status = offset_move(machine, pop->group, topic, pop->queue_id, pop->next);
    }
    if (result->status != STATUS_OK) {
        return;
    }
    trail_note_pop(machine, pop->group, pop->topic);
    uint64_t due_ms = machine->meta.clock_ms + pop->invisible_ms;
    result->pop_ms = machine->meta.clock_ms;
    if (pop->count == 0) {
        return; // Nothing passed the filter.
    }
    if (pop->from == POP_FROM_NOWHERE) {
        subscription_follow(machine, pop->group, &topic->queues[pop->queue_id],
                            (struct offset_change){-1, pop->offsets[0], false});
    }
    struct pop_place *place = pop_place_get(machine, pop->group, topic);
    for (uint32_t i = 0; i < pop->count; i++) {
        struct popped copy;
        struct popped *popped = (i < again ? take_again : take_new)(machine, place, pop, i, &copy);
        popped->attempt = pop->attempt;
        popped_deliver(machine, popped, due_ms);
        popped_touch(machine, popped);
    }
}

/* Retention has deleted its message, and the leader has not cleared it away yet. */
static bool is_cut(const struct popped *popped)
{
    return popped->paged.is &&
           popped->offset < popped->place->owner->queues[popped->queue_id].offset_first;
}

static bool is_last_delivery(const struct popped *popped, const struct delivery *delivery)
{
    return popped != NULL && popped->pop_ms != POP_RELEASED && popped->pop_ms == delivery->pop_ms &&
           !is_cut(popped);
}

/* The leader acknowledges what it finds in a gap of history, also if no handle names it. From
 * feature level 7 on it never names one, which tells the loss from a consumer's ACK. */
static bool is_released_in_history(const struct machine *machine, const struct popped *popped,
                                   const struct delivery *delivery)
{
    return (popped->pop_ms == POP_RELEASED || machine_has(machine, CAPABILITY_SPARING)) &&
           delivery->pop_ms == POP_RELEASED &&
           popped->offset < queue_local_first(&popped->place->owner->queues[popped->queue_id]);
}

/* NULL if the delivery is not the last one of a message that waits. */
static struct popped *delivered_find(const struct machine *machine, struct slice group,
                                     struct slice topic, const struct delivery *delivery,
                                     struct popped *copy)
{
    struct popped *popped = popped_find_any(machine, pop_place_find(machine, group, topic),
                                            delivery->queue_id, delivery->offset, copy);
    return is_last_delivery(popped, delivery) ? popped : NULL;
}

/* Deliveries of many messages share an operation: one that is stale does not harm the others. */
void apply_ack(struct machine *machine, const struct operation *operation,
               struct operation_result *result)
{
    const struct operation_ack *ack = &operation->ack;
    uint64_t finished = 0;
    result->status = ack->count == 0 ? STATUS_OK : STATUS_NOT_FOUND;
    for (uint32_t i = 0; i < ack->count; i++) {
        const struct delivery *delivery = &ack->deliveries[i];
        struct popped copy;
        struct popped *popped =
            popped_find_any(machine, pop_place_find(machine, ack->group, ack->topic),
                            delivery->queue_id, delivery->offset, &copy);
        if (is_last_delivery(popped, delivery)) {
            if (machine->subscriptions.is_signed) { // An operator's skip.
                trail_note_dropped(machine, ack->group,
                                   &popped->place->owner->queues[popped->queue_id], GAP_GIVEN_UP,
                                   popped->offset, popped->offset + 1);
            }
            popped_remove(machine, popped);
            result->status = STATUS_OK;
            finished++;
        } else if (popped != NULL &&
                   (is_cut(popped) || is_released_in_history(machine, popped, delivery))) {
            losses_note_reader(machine, &(struct work_owner){WORK_MESSAGES, ack->group, ack->topic},
                               topic_last_eviction(popped->place->owner), popped->paged.is);
            popped_remove(machine, popped);
        }
    }
    losses_record_noted(machine);
    acknowledged_report(machine, ack->group, ack->topic, finished);
}

void apply_invisible(struct machine *machine, const struct operation *operation,
                     struct operation_result *result)
{
    const struct operation_invisible *invisible = &operation->invisible;
    struct popped copy;
    struct popped *popped =
        delivered_find(machine, invisible->group, invisible->topic, &invisible->delivery, &copy);
    if (popped == NULL) {
        result->status = STATUS_NOT_FOUND;
        return;
    }
    result->status = STATUS_OK;
    popped_deliver(machine, popped, machine->meta.clock_ms + invisible->invisible_ms);
    if (invisible->keep_handle || popped->attempt != POP_UNORDERED) {
        popped->pop_ms = invisible->delivery.pop_ms;
    }
    popped_touch(machine, popped);
    result->pop_ms = popped->pop_ms;
}

void apply_release(struct machine *machine, const struct operation *operation,
                   struct operation_result *result)
{
    const struct operation_release *release = &operation->release;
    const struct operation_invisible *invisible = &release->invisible;
    struct popped copy;
    struct popped *popped =
        delivered_find(machine, invisible->group, invisible->topic, &invisible->delivery, &copy);
    if (popped == NULL) {
        result->status = STATUS_NOT_FOUND;
        return;
    }
    ASSERT(popped->excused <= popped_deliveries(popped));
    result->status = STATUS_OK;
    popped_deliver(machine, popped, machine->meta.clock_ms + invisible->invisible_ms);
    popped->pop_ms = POP_RELEASED;
    popped->excused = popped->excused < popped->repeats ? popped->excused : popped->repeats;
    popped->origin = release->origin != 0 ? release->origin : popped->origin;
    popped_touch(machine, popped);
}

void apply_dead_letter(struct machine *machine, const struct operation *operation,
                       struct operation_result *result)
{
    const struct operation_dead_letter *letter = &operation->dead_letter;
    struct popped copy;
    struct popped *popped =
        delivered_find(machine, letter->group, letter->topic, &letter->delivery, &copy);
    if (popped == NULL || popped->due.due > machine->meta.clock_ms) {
        result->status = STATUS_STALE; // Acknowledged or extended meanwhile.
        return;
    }
    const struct operation message = {
        .type = OPERATION_MESSAGE,
        .body = letter->message,
        .offset = operation->offset + (size_t)(letter->message.data - operation->body.data),
    };
    apply_message(machine, &message, result);
    if (result->status != STATUS_OK) {
        return;
    }
    if (popped->attempt != POP_UNORDERED) {
        popped_excuse_followers(machine, popped);
    }
    popped_remove(machine, popped);
}

void popped_foresee(const struct machine *machine, const struct operation *operation)
{
    const struct operation_pop *pop = &operation->pop;
    const struct operation_ack *ack = &operation->ack;
    const struct operation_dead_letter *letter = &operation->dead_letter;
    const struct operation_invisible *invisible = operation->type == OPERATION_RELEASE
                                                      ? &operation->release.invisible
                                                      : &operation->invisible;
    if (machine->popped_paged_count == 0) {
        return;
    }
    switch (operation->type) {
    case OPERATION_POP:
    case OPERATION_POP_ORDERED:
        for (uint32_t i = 0; i < pop->count && pop->offsets[i] < pop->from; i++) {
            spill_foresee(machine, pop->group, pop->topic, pop->queue_id, pop->offsets[i]);
        }
        return;
    case OPERATION_ACK:
        for (uint32_t i = 0; i < ack->count; i++) {
            spill_foresee(machine, ack->group, ack->topic, ack->deliveries[i].queue_id,
                          ack->deliveries[i].offset);
        }
        return;
    case OPERATION_DEAD_LETTER:
        spill_foresee(machine, letter->group, letter->topic, letter->delivery.queue_id,
                      letter->delivery.offset);
        return;
    default:
        spill_foresee(machine, invisible->group, invisible->topic, invisible->delivery.queue_id,
                      invisible->delivery.offset);
    }
}
