/* The paged deliveries of one consumer group in one queue. Private to broker/machine/consumers.
 *
 * Each has two rows with the same value: by offset, and by origin and due time. Their count is
 * resident. The operations work on a copy, a struct popped that is in no table. */
#ifndef BROKER_MACHINE_CONSUMERS_POP_SPILL_H
#define BROKER_MACHINE_CONSUMERS_POP_SPILL_H

#include "broker/machine/consumers/machine_popped.h"

/* Exists while it has rows, and keeps its place alive. */
struct pop_spill {
    struct pop_place *place;
    int32_t queue_id;
    uint32_t count;
    int64_t first; /* No row's offset is below, */
    int64_t last;  /* or above. */
    struct list dirty;
    /* These two are only advice, and differ between replicas. */
    uint64_t earliest_ms; /* No row is due before. */
    struct list cut;      /* Linked if it may have rows of deleted messages. */
};

/* NULL if the queue has no paged delivery, or there is no place. */
struct pop_spill *spill_of(const struct pop_place *place, int32_t queue_id);

/* Copies one. Errors as paged_get(). */
WARN_UNUSED enum status spill_find(const struct machine *machine, const struct pop_place *place,
                                   int32_t queue_id, int64_t offset, struct popped *copy);
/* For an operation that names this offset. */
void spill_foresee(const struct machine *machine, struct slice group, struct slice topic,
                   int32_t queue_id, int64_t offset);
/* The lowest offsets of retained messages, at most max; how many. */
uint32_t spill_lowest(const struct machine *machine, const struct pop_spill *spill, uint32_t max,
                      struct machine_popped *out);
/* The same from an offset on. */
uint32_t spill_from(const struct machine *machine, const struct pop_spill *spill, int64_t from,
                    uint32_t max, struct machine_popped *out);
/* Adds those that are due to out[0, count), which stays the max soonest, in order; returns the new
 * count. With an origin, it leaves out those of other origins. */
uint32_t spill_due(const struct machine *machine, struct pop_spill *spill, const uint64_t *origin,
                   uint64_t now_ms, uint32_t max, struct machine_popped *out, uint32_t count);
/* The same with only those of the range's origins. */
uint32_t spill_due_among(const struct machine *machine, const struct pop_spill *spill,
                         const struct origin_range *origins, uint64_t now_ms, uint32_t max,
                         struct machine_popped *out, uint32_t count);

/* Writes the rows of a new or changed copy. */
void spill_put(struct machine *machine, struct popped *copy);
/* These two may free the spill, and its place. */
void spill_remove(struct machine *machine, const struct popped *copy);
/* The messages below this offset are gone. */
void spill_cut(struct machine *machine, struct pop_spill *spill, int64_t offset_first);

uint64_t spill_hash(const struct pop_spill *spill);
/* Reads what spill_lowest() would. */
void spill_foresee_lowest(const struct machine *machine, const struct pop_spill *spill,
                          uint32_t count);

#endif
