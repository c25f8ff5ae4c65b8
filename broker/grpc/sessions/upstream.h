/* The remoting requests of a call, made with its client's address and credentials.
 * Gateway thread. */
#ifndef BROKER_GRPC_SESSIONS_UPSTREAM_H
#define BROKER_GRPC_SESSIONS_UPSTREAM_H

#include "broker/grpc/transport/call.h"

/* Response codes that the gateway makes up when a broker group gives no response. */
enum { UPSTREAM_NOT_SENT = -1, UPSTREAM_LOST = -2, UPSTREAM_TIMED_OUT = -3 };

/* Sends the request to `target` as the call's client. `step` always gets a response, even if the
 * call was cancelled meanwhile. */
void upstream_ask(struct call *call, struct target *target, struct draft *draft,
                  call_response_step *step);
/* Like upstream_ask(), but by `path`. */
void upstream_ask_by(struct call *call, enum call_path path, struct target *target,
                     struct draft *draft, call_response_step *step);
/* Like upstream_ask(), but waits no longer than `timeout_ms`. */
void upstream_ask_within(struct call *call, struct target *target, struct draft *draft,
                         uint64_t timeout_ms, call_response_step *step);

/* Returns true if the broker group could not serve the request, which may or may not have taken
 * effect. */
bool upstream_unavailable(const struct command *response);

/* If the broker group was unavailable and time remains, runs `step` after a pause and returns
 * true. */
bool upstream_retry(struct call *call, const struct command *response, call_step *step);

Pb__Status *upstream_status(struct call *call, const struct command *response);

/* Runs `then` if the client may do one of `actions` (such as "Pub,Sub") to the topic and the
 * consumer group, which may be NULL. Otherwise fails the call. With no actions, it checks only the
 * signature. */
void upstream_authorize(struct call *call, const char *actions, const Pb__Resource *topic,
                        const Pb__Resource *group, call_step *then);

/* One of several requests that a call has under way at once. `done` may run before this returns.
 * The call must stay in CALL_RUNNING until it has run for all of them. */
void upstream_ask_beside(struct call *call, struct target *target, struct draft *draft,
                         link_cb *done, void *context);

#endif
