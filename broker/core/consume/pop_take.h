/* Carries out one pop request: fills its batch from further queues, proposes one POP for each
 * queue, and responds with the messages that apply grants. Meanwhile the pop holds each queue's
 * "lane", a lock per consumer group and queue, so that no other pop chooses the same messages.
 * Leader only. Loop thread only. */
#ifndef BROKER_CORE_CONSUME_POP_TAKE_H
#define BROKER_CORE_CONSUME_POP_TAKE_H

#include "broker/core/consume/pop_look.h"

enum take_outcome {
    TAKE_ANSWERED, /* Messages or an error were sent. No other outcome sends a response. */
    TAKE_NOTHING,  /* Nothing was proposed. */
    /* The consumer group only skipped messages, or a message was moved to the dead-letter topic. */
    TAKE_MOVED,
    TAKE_OVERTAKEN, /* The state changed between the choice of messages and apply. */
};

/* Returns the pop to the caller of pop_take(), after its queues are unlocked. May run within
 * apply. */
typedef void take_cb(struct broker *broker, struct pop *pop, enum take_outcome outcome);

/* Whether another pop of the same consumer group is under way in the queue. */
bool pop_lane_busy(const struct map *lanes, const struct pop *pop, int32_t queue_id);
/* Whether another pop of the same consumer group is under way in the queue and will leave some new
 * messages there. */
bool pop_lane_leaves_more(const struct map *lanes, const struct pop *pop,
                          const struct queue *queue);

/* Pops the chosen messages. No other pop of the consumer group may be under way in their queue.
 * Takes ownership of the pop and copies the choice. `done` is called once, maybe before this
 * returns. */
void pop_take(struct broker *broker, struct map *lanes, const struct pop *pop,
              const struct pop_choice *choice, take_cb *done);

#endif
