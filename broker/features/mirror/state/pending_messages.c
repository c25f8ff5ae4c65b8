/* Implements the listing of half messages and delays that pending.h declares. */
#include "broker/features/mirror/state/pending.h"
#include "broker/machine/delays/delay_rows.h"

bool machine_pending_find(const struct machine *machine, uint64_t key, struct pending_message *out)
{
    const struct transaction *half = machine_transaction_find(machine, key);
    struct machine_delayed delayed;
    if (half != NULL &&
        (half->state == TRANSACTION_PENDING || half->state == TRANSACTION_EXPIRED)) {
        unsigned flags = (half->delay.absolute ? MIRROR_ABSOLUTE : 0U) |
                         (half->state == TRANSACTION_EXPIRED ? MIRROR_EXPIRED : 0U);
        *out = (struct pending_message){
            .record = {.kind = MIRROR_HALF,
                       .flags = (uint8_t)flags,
                       .count = half->claim == CLAIM_OPEN ? 0 : half->attempts,
                       .key = key,
                       .offset = half->half_offset,
                       .time_ms = half->stored_ms,
                       .delay_ms = half->delay.ms},
            .topic = half->topic,
            .size = half->size,
            .crc = half->crc,
        };
        return out->topic != NULL;
    }
    if (!machine_delayed_find(machine, key, &delayed)) {
        return false;
    }
    *out = (struct pending_message){
        .record = {.kind = MIRROR_DELAY,
                   .flags = delayed.recallable ? 0 : MIRROR_COMMITTED,
                   .key = key,
                   .time_ms = delayed.due_ms},
        .topic = topic_by_id(machine, delayed.topic_id),
        .size = delayed.size,
        .crc = delayed.crc,
        .parked = delayed.parked,
    };
    return out->topic != NULL;
}

/* The `max` lowest places seen so far, in rising order. */
struct lowest {
    struct pending_place *places;
    uint32_t count;
    uint32_t max;
};

static void offer(struct lowest *lowest, struct pending_place place)
{
    if (lowest->count == lowest->max && place.place > lowest->places[lowest->max - 1].place) {
        return;
    }
    uint32_t at = lowest->count < lowest->max ? lowest->count++ : lowest->max - 1;
    for (; at > 0 && lowest->places[at - 1].place > place.place; at--) {
        lowest->places[at] = lowest->places[at - 1];
    }
    lowest->places[at] = place;
}

/* Offers the first delays in a range of rows to `lowest`. Each row's key ends with the delay's
 * place, and its value with the position at which it was first stored. */
static void offer_delays(const struct machine *machine, struct key from, struct key to,
                         struct lowest *lowest)
{
    struct paged_walk walk;
    struct slice key;
    struct slice value;
    paged_walk_begin(&walk, machine, key_slice(&from), key_slice(&to), lowest->max);
    for (uint32_t i = 0; i < lowest->max && paged_walk_next(&walk, &key, &value) == STATUS_OK;
         i++) {
        if (key.size != from.size || value.size < sizeof(uint64_t)) {
            (void)paged_contradiction(machine);
            return;
        }
        offer(lowest, (struct pending_place){be64_get(key.data + key.size - sizeof(uint64_t)),
                                             be64_get(value.data + value.size - sizeof(uint64_t))});
    }
}

uint32_t machine_pending_places(const struct machine *machine, uint64_t after, uint32_t max,
                                struct pending_place *out)
{
    static const enum transaction_state open[] = {TRANSACTION_PENDING, TRANSACTION_EXPIRED};
    struct lowest lowest = {.places = out, .max = max};
    ASSERT(max > 0 && after < UINT64_MAX - 1);
    offer_delays(machine, key_place_in_log(after + 1), key_place_in_log(UINT64_MAX), &lowest);
    offer_delays(machine, key_place_parked(after + 1), key_place_parked(UINT64_MAX), &lowest);
    for (size_t i = 0; i < sizeof open / sizeof open[0]; i++) {
        for (const struct transaction *half = NULL;
             (half = machine_transaction_next(machine, open[i], half)) != NULL;) {
            if (half->position > after) {
                offer(&lowest, (struct pending_place){half->position, half->position});
            }
        }
    }
    return lowest.count;
}
