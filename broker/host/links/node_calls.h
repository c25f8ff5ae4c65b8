/* Sends requests to other broker groups over connections that all groups of a node share. It is for
 * requests that every group makes to every other, for which separate connections would grow with
 * the square of the number of groups. */
#ifndef BROKER_HOST_LINKS_NODE_CALLS_H
#define BROKER_HOST_LINKS_NODE_CALLS_H

#include "broker/host/links/peer_calls.h"
#include "common/loops/loop_pool.h"

struct node_calls;

/* Runs on the loop of `seat`, which `peers` must use too. Takes ownership of `peers`. */
struct node_calls *node_calls_new(struct loop_seat *seat, struct peer_calls *peers);
/* Call on the shared connections' loop, after every caller has closed. Free `calls` once that loop
 * has ended. */
void node_calls_close(struct node_calls *calls);
void node_calls_free(struct node_calls *calls);

/* One group's handle for the node's shared connections. Used on that group's loop. */
struct node_caller {
    struct node_calls *calls;
    struct loop_seat *seat;
    struct list under_way;
};

void node_caller_init(struct node_caller *caller, struct node_calls *calls, struct loop_seat *seat);
/* Like peer_calls_ask(), but `done` is never called before this returns. */
void node_caller_ask(struct node_caller *caller, struct host host, const struct command *request,
                     nameserver_cb *done, void *context);
/* Ends all the caller's requests without a response. It may ask again afterwards, but not from
 * their callbacks. */
void node_caller_close(struct node_caller *caller);

#endif
