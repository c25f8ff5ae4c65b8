/* Moves the clients of a drained replica that a load balancer keeps there. A route cannot move
 * them, since it names the load balancer; only a new connection reaches another node.
 *
 * A client that knows GO_AWAY gets it once, connects again and repeats that request. For any other
 * the connection is closed, which a request can cross. So its responses are held back for a moment,
 * until its synchronous senders all wait, and then go out with the close. Loop thread only. */
#ifndef BROKER_CORE_CHANNEL_HANDOVER_H
#define BROKER_CORE_CHANNEL_HANDOVER_H

#include "common/base/buf.h"
#include "common/remoting/command.h"

struct broker;
struct channel;
struct reply_to;

enum {
    /* For the load balancer to notice the drain, and for earlier requests to end. */
    HANDOVER_DELAY_MS = 3000,
    /* An external address may be this node's own. Then clients leave at their next route poll. */
    HANDOVER_EXTERNAL_DELAY_MS = 35000,
    HANDOVER_HOLD_MS = 150, /* With a tick, below the shortest timeouts of applications. */
};

enum handover_state {
    HANDOVER_STAYING,
    HANDOVER_HOLDING, /* Its responses are not flushed. */
    HANDOVER_ENDED,   /* It was closed, or has too many open requests to follow. */
};

/* Of one channel; times are monotonic milliseconds. Valid when zeroed. */
struct handover {
    enum handover_state state;
    uint64_t opened_ms;
    uint64_t tried_ms; /* When it got GO_AWAY, or its last hold began. */
    bool told;         /* It got GO_AWAY. */
    struct buf open;   /* struct reply_to: the requests since the drain that have no response. */
};

/* Before a request is dispatched. True if it has been answered with GO_AWAY instead. */
bool handover_on_request(struct broker *broker, struct channel *channel,
                         const struct command *command);
/* After a response has been queued. True if the caller must not flush it. */
bool handover_on_response(struct channel *channel, const struct reply_to *to);
/* Closes connections. */
void handover_tick(struct broker *broker);

#endif
