/* Moves clients away from a drained replica when they reach it through a load balancer. A route
 * change cannot move them, because the route names the load balancer; only a new connection reaches
 * another node.
 *
 * A client that understands GO_AWAY gets that response once, reconnects and repeats its request.
 * Any other client's connection is closed, which could lose a request in flight. So its responses
 * are first held back for a moment, until all its synchronous senders are waiting, and are then
 * written just before the close. Loop thread only. */
#ifndef BROKER_CORE_CHANNEL_HANDOVER_H
#define BROKER_CORE_CHANNEL_HANDOVER_H

#include "common/base/buf.h"
#include "common/remoting/command.h"

struct broker;
struct channel;
struct reply_to;

enum {
    /* The wait before clients are moved. It lets the load balancer notice the drain, and earlier
     * requests finish. */
    HANDOVER_DELAY_MS = 3000,
    /* A longer wait before closing, for an externalAddress. That address may lead to this node
     * alone, and then clients leave by themselves at their next route poll. */
    HANDOVER_EXTERNAL_DELAY_MS = 35000,
    /* How long responses are held back before the close. Even with one tick added, this is below
     * the shortest timeouts of applications. */
    HANDOVER_HOLD_MS = 150,
};

enum handover_state {
    HANDOVER_STAYING,
    HANDOVER_HOLDING,   /* The channel's responses are held back, in preparation for the close. */
    HANDOVER_ENDED,     /* The channel was closed, or has too many open requests to track. */
    HANDOVER_DISMISSED, /* See handover_dismiss(). */
};

/* The progress of moving one channel to another node. Times are monotonic milliseconds. A zeroed
 * struct is valid. */
struct handover {
    enum handover_state state;
    uint64_t opened_ms;
    /* When the client got GO_AWAY, or when its responses last began to be held back. */
    uint64_t tried_ms;
    bool told; /* The client has been sent GO_AWAY. */
    /* The requests (struct reply_to) that arrived during the drain and have no response yet. */
    struct buf open;
};

/* Whether the client connects again after the response GO_AWAY, and repeats this request. */
bool handover_knows_go_away(const struct command *command);
void handover_reply_go_away(struct broker *broker, const struct reply_to *to, const char *remark);

/* Call this before dispatching a request. Returns true if it has responded, so that
 * the request must not be dispatched. */
bool handover_on_request(struct broker *broker, struct channel *channel,
                         const struct command *command);
/* Call this after queuing a response. Returns true if the caller must hold it back instead of
 * flushing it. */
bool handover_on_response(struct channel *channel, const struct reply_to *to);
/* Prepares a channel for a reset: its long polls end, and new ones fail. The Go client would wait
 * 30 s for any poll that is open at the reset. */
void handover_dismiss(struct channel *channel);
/* Closes the connections whose responses have been held back long enough. */
void handover_tick(struct broker *broker);

#endif
