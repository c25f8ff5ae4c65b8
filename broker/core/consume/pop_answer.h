/* The answers to a pop. Loop thread only. Source: PopMessageResponseHeader,
 * NotificationResponseHeader, ExtraInfoUtil. */
#ifndef BROKER_CORE_CONSUME_POP_ANSWER_H
#define BROKER_CORE_CONSUME_POP_ANSWER_H

#include "broker/core/consume/pop_look.h"

/* The messages of one response. Those of a queue stand together. A zeroed one is empty. */
struct pop_batch {
    uint32_t count;
    struct pop_message messages[POP_OFFSETS_MAX];
    uint64_t rest; /* Further messages in their queues. */
};

/* The choice's messages must fit. */
void pop_batch_add(struct pop_batch *batch, const struct broker *broker, const struct pop *pop,
                   const struct pop_choice *choice);

/* No messages: POLLING_TIMEOUT, POLLING_FULL or PULL_NOT_FOUND; who is only to be told is told
 * that. */
void pop_answer_none(struct broker *broker, const struct pop *pop, int32_t code);

/* To one who is only to be told: there is something. */
void pop_answer_some(struct broker *broker, const struct pop *pop, int32_t queue_id);

/* The messages of a batch, delivered at pop_ms (0: only shown): they are read now. If that fails or
 * the client has gone, they are released. Copies. */
void pop_answer(struct broker *broker, const struct pop *pop, const struct pop_batch *batch,
                uint64_t pop_ms);

#endif
