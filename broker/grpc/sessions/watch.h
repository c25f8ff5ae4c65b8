/* Waits for messages in all broker groups of a topic without taking any. A client's receives share
 * one NOTIFICATION request for each group, since a request cannot be withdrawn. Gateway thread. */
#ifndef BROKER_GRPC_SESSIONS_WATCH_H
#define BROKER_GRPC_SESSIONS_WATCH_H

#include "broker/grpc/sessions/topics.h"

/* Runs `step` when a broker group may have a message, or after `ms`. `notification` names the
 * topic, consumer group and filter to watch. Call it when pops have found nothing, or the watch is
 * quiet. With `of_retry_topic`, which may be NULL, the watch covers that topic too, and can be
 * quiet. */
void watch_wait(struct call *call, const struct topic_view *view, struct draft *notification,
                struct draft *of_retry_topic, uint64_t ms, call_step *step);

/* Whether pops are needless: since watch_wait(), no broker group has reported a message or an
 * error. */
bool watch_is_quiet(const struct session *session, const struct draft *notification);

#endif
