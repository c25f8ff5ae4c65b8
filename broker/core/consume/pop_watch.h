/* A watch is a long notification (POP_FIELD_WATCH). Its consumer does not pop meanwhile, so
 * whatever makes a message available must end it. Loop thread only. */
#ifndef BROKER_CORE_CONSUME_POP_WATCH_H
#define BROKER_CORE_CONSUME_POP_WATCH_H

#include "broker/core/broker.h"
#include "broker/core/consume/pop_look.h"

/* If the request is a watch, extends pop->deadline_ms, or tells the next waiting consumer. */
void pop_watch_admit(struct broker *broker, const struct command *command, int64_t poll_ms,
                     struct pop *pop);

/* Wakes a topic's waiting pops if the applied operation may have lowered a consumer offset. */
void pop_watch_on_result(struct broker *broker, const struct operation *operation);

#endif
