/* A message's priority is its queue, and the highest queue is popped first.
 * Source: SendMessageProcessor. Pure. */
#ifndef BROKER_CORE_PRODUCE_SEND_PRIORITY_H
#define BROKER_CORE_PRODUCE_SEND_PRIORITY_H

#include "broker/machine/machine.h"

enum { PRIORITY_NONE = -1, PRIORITY_INVALID = -2 };

/* Returns the priority that the properties ask for, PRIORITY_NONE or PRIORITY_INVALID. A message
 * with a FIFO key has no priority, because it must stay in that key's queue. */
int32_t send_priority_read(struct slice properties);

/* Changes *queue_id to the priority's queue. `topic` is NULL if the send creates it. A batch's
 * priority counts only in a PRIORITY topic. Returns false if the priority is invalid and the topic
 * is a PRIORITY topic. */
bool send_priority_place(const struct topic *topic, int32_t write_count, int32_t priority,
                         bool batch, int32_t *queue_id);

/* Keeps the priority of a message from a PRIORITY topic when it is sent to a retry topic. For such
 * a message, sets *queue_id and returns the original topic's queue count. Otherwise returns 0. */
int32_t send_priority_of_retry(const struct machine *machine, struct slice topic,
                               struct slice properties, int32_t *queue_id);

#endif
