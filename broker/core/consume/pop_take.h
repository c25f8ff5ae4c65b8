/* A pop under way: it fills its batch from further queues, proposes one POP for each, and responds
 * with what apply grants. Meanwhile it holds the lane of each of those queues, so that no other pop
 * of its group chooses the same messages. Leader only. Loop thread only. */
#ifndef BROKER_CORE_CONSUME_POP_TAKE_H
#define BROKER_CORE_CONSUME_POP_TAKE_H

#include "broker/core/consume/pop_look.h"

enum take_outcome {
    TAKE_ANSWERED,  /* With messages or an error. In all other cases no response has been sent. */
    TAKE_NOTHING,   /* Nothing was proposed. */
    TAKE_MOVED,     /* The group has passed over messages, or one became a dead letter. */
    TAKE_OVERTAKEN, /* The state changed before apply. */
};

/* Gets the pop back, after the lanes are free. May run within apply. */
typedef void take_cb(struct broker *broker, struct pop *pop, enum take_outcome outcome);

/* Whether a pop of this group is under way in the queue. */
bool pop_lane_busy(const struct map *lanes, const struct pop *pop, int32_t queue_id);
/* Is one under way there that leaves new messages behind? */
bool pop_lane_leaves_more(const struct map *lanes, const struct pop *pop,
                          const struct queue *queue);

/* Carries out a choice in a free lane. Takes the pop and copies the choice. `done` is called once,
 * maybe before this returns. */
void pop_take(struct broker *broker, struct map *lanes, const struct pop *pop,
              const struct pop_choice *choice, take_cb *done);

#endif
