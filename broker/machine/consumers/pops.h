/* Reading the messages that consumer groups have popped and not acknowledged.
 *
 * From feature level 3 on, unordered deliveries beyond a resident part are paged rows (paged.h).
 * The broker therefore calls what returns messages within a scope (store_access.h), whose status
 * tells of a miss or an error. Counts never miss. Loop thread only. */
#ifndef BROKER_MACHINE_CONSUMERS_POPS_H
#define BROKER_MACHINE_CONSUMERS_POPS_H

#include "broker/machine/machine.h"

enum {
    POPPED_MAX = 1000000,         /* Resident ones; more are not popped, */
    POPPED_PER_QUEUE_MAX = 10000, /* nor, below feature level 3, more by one group in one queue. */
    /* From level 3 on, an unordered delivery is paged while so many are resident, */
    POPPED_NEAR_MAX = LIMITS_PICK(32768, 4),
    POPPED_NEAR_PER_QUEUE_MAX = LIMITS_PICK(8192, 1), /* or so many of its group and queue. */
    POPPED_PAGED_MAX = 1000000000,
};

/* The pop_ms of a message whose last delivery was released. No handle can name it. */
#define POP_RELEASED UINT64_MAX

/* A message that a group has popped and not acknowledged. */
struct machine_popped {
    int64_t offset;
    uint64_t pop_ms; /* Of its last delivery, or POP_RELEASED. */
    uint64_t due_ms; /* From then on it may be delivered again. */
    uint64_t first_pop_ms;
    uint32_t repeats; /* Deliveries but the first. */
    uint64_t attempt; /* Of its last delivery, as in struct operation_pop. */
    uint32_t excused; /* Deliveries behind an ordered message that failed, which are no attempts. */
};
/* One of them; false if it is not. */
bool machine_popped_find(const struct machine *machine, struct slice group, struct slice topic,
                         int32_t queue_id, int64_t offset, struct machine_popped *out);
/* Those of a queue that are due at now_ms, soonest first, at most max (POP_OFFSETS_MAX); how many.
 */
uint32_t machine_popped_due(const struct machine *machine, struct slice group, struct slice topic,
                            int32_t queue_id, uint64_t now_ms, uint32_t max,
                            struct machine_popped *out);
/* Without those that RELEASE marked with another origin, and in no order. Takes time in proportion
 * to the queue's resident deliveries. */
uint32_t machine_popped_due_for(const struct machine *machine, struct slice group,
                                struct slice topic, int32_t queue_id, uint64_t origin,
                                uint64_t now_ms, uint32_t max, struct machine_popped *out);
/* Those marks of RELEASE from `first` to `last` for which `wants` is true. */
struct origin_range {
    uint64_t first;
    uint64_t last;
    bool (*wants)(void *context, uint64_t origin);
    void *context;
};
/* Adds those with such a mark to out[0, count), and returns the new count. */
uint32_t machine_popped_due_among(const struct machine *machine, struct slice group,
                                  struct slice topic, int32_t queue_id,
                                  const struct origin_range *origins, uint64_t now_ms, uint32_t max,
                                  struct machine_popped *out, uint32_t count);
/* What an ordered pop must deliver before new messages: the lowest unacknowledged offsets, rising,
 * at most max. False if the queue is blocked by a delivery of another attempt. Paged ones come
 * when no resident one is left. */
bool machine_popped_in_order(const struct machine *machine, const struct operation_pop *pop,
                             uint64_t now_ms, uint32_t max, struct machine_popped *out,
                             uint32_t *count);

/* Does a pop repeat the request that made this delivery? It then does not count as a retry. */
static inline bool pop_same_attempt(uint64_t attempt, uint64_t earlier)
{
    return attempt > POP_ORDERED_NO_ID && attempt == earlier;
}

/* Whether a pop of this attempt is one more delivery of the message, and not its last one again. */
static inline bool pop_is_retry(uint64_t attempt, const struct machine_popped *popped)
{
    return popped->pop_ms != POP_RELEASED && !pop_same_attempt(attempt, popped->attempt);
}

/* Is any of a topic due, perhaps? Never misses. */
bool machine_popped_any_due(const struct machine *machine, struct slice group, struct slice topic,
                            uint64_t now_ms);
/* How many of a queue are not acknowledged. */
uint32_t machine_popped_count(const struct machine *machine, struct slice group, struct slice topic,
                              int32_t queue_id);

/* The lowest of their offsets; INT64_MAX if there is none. Takes time as machine_popped_due_for().
 */
int64_t machine_popped_first(const struct machine *machine, struct slice group, struct slice topic,
                             int32_t queue_id);

/* How many are not acknowledged, of all groups. */
uint64_t machine_popped_total(const struct machine *machine);

/* How many more of a queue may be popped by the rules of the present feature level. */
uint32_t machine_popped_room(const struct machine *machine, struct slice group, struct slice topic,
                             int32_t queue_id, bool ordered);

/* Retention has deleted the messages of some paged deliveries, which count until an ACK names them.
 * Is there any, perhaps? */
bool machine_popped_has_cut(const struct machine *machine);
/* Makes such an ACK, which borrows from the machine; false if there is none now. */
bool machine_popped_cut(const struct machine *machine, struct operation_ack *ack);

#endif
