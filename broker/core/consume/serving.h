/* Tells the log that a subscription (machine/consumers/subscriptions.h) is served, at most once in
 * backlogs_serve_period_ms(), and where a pull consumer's work begins in a queue. Any replica does
 * this for its own clients. Nothing happens below feature level 8. Loop thread only. */
#ifndef BROKER_CORE_CONSUME_SERVING_H
#define BROKER_CORE_CONSUME_SERVING_H

#include "broker/core/consume/pulls.h"

/* A consumer of this group reads or awaits the topic. May propose an operation. */
void serving_note(struct broker *broker, struct slice group, struct slice topic);

/* The same for a pull that has passed its checks. `offset` is the group's logged one, or -1. */
void serving_note_pull(struct broker *broker, const struct pull *pull, int64_t offset);

#endif
