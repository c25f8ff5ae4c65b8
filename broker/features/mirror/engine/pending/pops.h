/* Finds what Apache's pop consumers have not acknowledged. A group's offset passes a message when
 * it is popped. Its checkpoint and acknowledgments wait in the timer topic, then pass through the
 * revive log, where what lacks an acknowledgment is copied to the group's pop retry topic.
 * Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_PENDING_POPS_H
#define BROKER_FEATURES_MIRROR_ENGINE_PENDING_POPS_H

#include "broker/features/mirror/engine/pending/waiting.h"

enum { REVIVE_QUEUES_MAX = 64 };

/* Zeroed, it is valid. */
struct pops {
    int64_t revived[REVIVE_QUEUES_MAX]; /* Set by the owner: the last offset that is done, or -1. */
    struct map checkpoints;
    struct map retried; /* Unacknowledged messages of pop retry topics. */
    struct buf carried; /* The POP records of the last pops_carry(). */
};

void pops_release(struct pops *pops);

/* In each round: the timer topic's messages for the revive log, that log, then the sweep. */
void pops_visit_timer(struct pops *pops, struct outlet *outlet, const struct wheel *wheel,
                      const struct message *message);
void pops_visit_revive(struct pops *pops, struct outlet *outlet, const struct message *message);
void pops_sweep(struct pops *pops, const struct wheel *wheel);

/* Under the fence: replaces the group's POP records. */
void pops_carry(struct pops *pops, struct outlet *outlet, const struct offsets *offsets);

/* The topic whose retries `topic` holds for a group that pops; empty if it is no such topic. */
struct slice pop_retry_origin(struct slice topic, struct slice group);
/* After pops_carry(): the lowest unacknowledged offset of a pop retry queue, or else `offset`. */
int64_t pops_first_retried(const struct pops *pops, struct slice topic, int32_t queue_id,
                           int64_t offset);
/* Carries a message of a pop retry topic into the group's retry topic, unless it is acknowledged.
 * `popped`: the group's offset there. */
void pops_carry_retry(const struct pops *pops, struct outlet *outlet, struct slice group,
                      int64_t popped, const struct message *message);

#endif
