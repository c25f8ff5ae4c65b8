/* Deliveries that a mirror takes over from its source
 * (broker/features/mirror/state/mirror_state.h). None of them is paged, because a mirror begins
 * without deliveries and pops nothing before it replaces its source. */
#include "broker/machine/consumers/machine_popped.h"

/* A queue's deliveries are listed by rising offset. A delivery from the mirror's source may be
 * inserted in front of at most this many. */
enum { PASSED_MAX = 4096 };

/* Returns the list link after which a delivery of `offset` belongs, or NULL if that is more than
 * PASSED_MAX links from the end. */
static struct list *place_in_order(struct pop_queue *queue, int64_t offset)
{
    struct list *head = &queue->popped.order;
    struct list *at = head->prev;
    for (uint32_t passed = 0;
         at != head && CONTAINER_OF(at, struct popped, node.order)->offset > offset; passed++) {
        if (passed == PASSED_MAX) {
            return NULL;
        }
        at = at->prev;
    }
    return at;
}

static enum status add(struct machine *machine, struct topic *topic,
                       const struct mirror_record *record, struct popped **out)
{
    struct pop_queue *queue =
        pop_queue_of(pop_place_find(machine, record->group, record->topic), record->queue_id);
    bool has_others = queue != NULL && queue->popped.count > 0;
    struct list *before = has_others ? place_in_order(queue, record->offset) : NULL;
    int64_t stands;
    if (has_others && before == NULL) {
        return STATUS_INVALID_ARGUMENT;
    }
    if (machine->popped_count >= POPPED_MAX) {
        return STATUS_OVERLOADED;
    }
    if (!machine_offset_find(machine, record->group, record->topic, record->queue_id, &stands)) {
        // Put the group's offset just after its lowest carried delivery. Any deliveries that are
        // still beyond the offset when the mirror takes over come again as new messages.
        enum status status =
            offset_move(machine, record->group, topic, record->queue_id, record->offset + 1);
        if (status != STATUS_OK) {
            return status;
        }
    }
    // Look up the queue and the link again, because pop_place_get() may move the list heads.
    struct pop_place *place = pop_place_get(machine, record->group, topic);
    queue = pop_queue_of(place, record->queue_id);
    before = has_others ? place_in_order(queue, record->offset) : NULL;
    *out = popped_add(machine, place, record->queue_id, record->offset, 0);
    if (before != NULL) {
        list_remove(&(*out)->node.order);
        list_prepend(before, &(*out)->node.order);
    }
    return STATUS_OK;
}

enum status popped_carry(struct machine *machine, struct topic *topic,
                         const struct mirror_record *record)
{
    if (record->offset < topic->queues[record->queue_id].offset_first) {
        return STATUS_OK; // Retention has already deleted the delivered message.
    }
    struct popped *popped = popped_find(pop_place_find(machine, record->group, record->topic),
                                        record->queue_id, record->offset);
    enum status status = popped == NULL ? add(machine, topic, record, &popped) : STATUS_OK;
    if (status != STATUS_OK) {
        return status;
    }
    uint64_t latest_ms = machine->meta.clock_ms + INVISIBLE_MAX_MS;
    popped_deliver(machine, popped, record->time_ms < latest_ms ? record->time_ms : latest_ms);
    popped->pop_ms = record->key;
    popped->first_pop_ms = record->key == POP_RELEASED ? machine->meta.clock_ms : record->key;
    popped->repeats = record->count < INT32_MAX ? record->count : INT32_MAX;
    popped->attempt = (record->flags & MIRROR_ORDERED) != 0 ? POP_ORDERED_NO_ID : POP_UNORDERED;
    popped->excused = 0;
    popped_touch(machine, popped);
    return STATUS_OK;
}

static void drop_from(struct machine *machine, bool from_offset)
{
    MAP_FOREACH(node, &machine->pop_places)
    {
        struct pop_place *place = CONTAINER_OF(node, struct pop_place, node);
        pop_place_hold(place);
        for (uint32_t i = 0; i < place->queue_count; i++) {
            int64_t from = 0;
            ASSERT(place->queues[i].spill == NULL);
            if (from_offset && place->queues[i].popped.count > 0) {
                machine_offset_find(machine, place->group, place->topic, (int32_t)i, &from);
            }
            MAP_FOREACH(each, &place->queues[i].popped)
            {
                struct popped *popped = CONTAINER_OF(each, struct popped, node);
                if (popped->offset >= from) {
                    popped_remove(machine, popped);
                }
            }
        }
        pop_place_release(machine, place);
    }
}

void popped_drop_all(struct machine *machine)
{
    drop_from(machine, false);
}

void popped_drop_unreached(struct machine *machine)
{
    drop_from(machine, true);
}
