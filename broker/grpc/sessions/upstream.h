/* The remoting requests of a call, made with its client's address and credentials.
 * Gateway thread. */
#ifndef BROKER_GRPC_SESSIONS_UPSTREAM_H
#define BROKER_GRPC_SESSIONS_UPSTREAM_H

#include "broker/grpc/transport/call.h"

/* Codes of the responses that stand in for a missing one. */
enum { UPSTREAM_NOT_SENT = -1, UPSTREAM_LOST = -2, UPSTREAM_TIMED_OUT = -3 };

/* `step` always gets a response, also if the call was cancelled meanwhile. */
void upstream_ask(struct call *call, struct target *target, struct draft *draft,
                  call_response_step *step);
/* The same, but it waits no longer than timeout_ms. */
void upstream_ask_within(struct call *call, struct target *target, struct draft *draft,
                         uint64_t timeout_ms, call_response_step *step);

/* The group could not serve the request, which may or may not have taken effect. */
bool upstream_unavailable(const struct command *response);

/* If the group was unavailable and time remains, pass the call to `step` after a pause. */
bool upstream_retry(struct call *call, const struct command *response, call_step *step);

Pb__Status *upstream_status(struct call *call, const struct command *response);

/* Run `then` if the client may do one of `actions` ("Pub,Sub") to the topic and the group, which
 * may be NULL; otherwise fail the call. Without actions, only check the signature. */
void upstream_authorize(struct call *call, const char *actions, const Pb__Resource *topic,
                        const Pb__Resource *group, call_step *then);

#endif
