/* A message's priority is its queue, and the highest queue is popped first.
 * Source: SendMessageProcessor. Pure. */
#ifndef BROKER_CORE_PRODUCE_SEND_PRIORITY_H
#define BROKER_CORE_PRODUCE_SEND_PRIORITY_H

#include "broker/machine/machine.h"

enum { PRIORITY_NONE = -1, PRIORITY_INVALID = -2 };

/* What the properties ask for. A message with a FIFO key has none: it must stay in that queue. */
int32_t send_priority_read(struct slice properties);

/* Change *queue_id as a priority demands. `topic` is NULL if the send creates it. A batch's
 * priority counts only in a PRIORITY topic, and only there is an invalid one an error: false. */
bool send_priority_place(const struct topic *topic, int32_t write_count, int32_t priority,
                         bool batch, int32_t *queue_id);

/* A message that returns to a retry topic keeps the rank that it has in its own PRIORITY topic. If
 * it is such a one, this sets *queue_id, and returns how many queues that topic has; otherwise 0.
 */
int32_t send_priority_of_retry(const struct machine *machine, struct slice topic,
                               struct slice properties, int32_t *queue_id);

#endif
