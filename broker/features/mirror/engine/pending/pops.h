/* Finds the messages that Apache's pop consumers have not acknowledged. A consumer group's offset
 * passes a message when it is popped. Apache's record of the pop (a checkpoint) and the
 * acknowledgments wait in the timer topic, and then pass through the revive log. From there, Apache
 * copies unacknowledged messages to the group's pop retry topic. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_PENDING_POPS_H
#define BROKER_FEATURES_MIRROR_ENGINE_PENDING_POPS_H

#include "broker/features/mirror/engine/pending/waiting.h"

enum { REVIVE_QUEUES_MAX = 64 };

/* A zeroed struct is valid. */
struct pops {
    /* Set by the caller: the last offset that Apache has processed in each revive queue, or -1. */
    int64_t revived[REVIVE_QUEUES_MAX];
    struct map checkpoints;
    struct map retried; /* The unacknowledged messages in pop retry topics, as struct retried. */
    struct buf carried; /* The MIRROR_POP records that the last pops_carry() sent. */
};

void pops_release(struct pops *pops);

/* In each round, call pops_visit_timer() for each timer that is bound for the revive log, then
 * pops_visit_revive() for each message of that log, then pops_sweep(). */
void pops_visit_timer(struct pops *pops, struct outlet *outlet, const struct wheel *wheel,
                      const struct message *message);
void pops_visit_revive(struct pops *pops, struct outlet *outlet, const struct message *message);
void pops_sweep(struct pops *pops, const struct wheel *wheel);

/* Replaces the local group's unacknowledged pops with the source's. Call it while the source is
 * fenced. */
void pops_carry(struct pops *pops, struct outlet *outlet, const struct offsets *offsets);

/* If `topic` is a pop retry topic of the consumer group, returns the original topic; otherwise an
 * empty slice. */
struct slice pop_retry_origin(struct slice topic, struct slice group);
/* Returns the lowest unacknowledged offset of a pop retry queue, or `offset` if that is lower. Call
 * it after pops_carry(). */
int64_t pops_first_retried(const struct pops *pops, struct slice topic, int32_t queue_id,
                           int64_t offset);
/* Copies a message of a pop retry topic as a delayed message of the consumer group's retry topic,
 * unless it is acknowledged. `popped` is the group's offset in the pop retry queue. */
void pops_carry_retry(const struct pops *pops, struct outlet *outlet, struct slice group,
                      int64_t popped, const struct message *message);

#endif
