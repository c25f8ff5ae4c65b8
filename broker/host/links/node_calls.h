/* Requests to other broker groups over connections that all groups of a node share. For what every
 * group asks of every other one, which would take the square of their number in connections. */
#ifndef BROKER_HOST_LINKS_NODE_CALLS_H
#define BROKER_HOST_LINKS_NODE_CALLS_H

#include "broker/host/links/peer_calls.h"
#include "common/loops/loop_pool.h"

struct node_calls;

/* On the loop of `seat`, which `peers` uses too. Takes `peers`. */
struct node_calls *node_calls_new(struct loop_seat *seat, struct peer_calls *peers);
/* On that loop, after every caller has closed. Free it once the loop has ended. */
void node_calls_close(struct node_calls *calls);
void node_calls_free(struct node_calls *calls);

/* A group's side; on its loop. */
struct node_caller {
    struct node_calls *calls;
    struct loop_seat *seat;
    struct list under_way;
};

void node_caller_init(struct node_caller *caller, struct node_calls *calls, struct loop_seat *seat);
/* As peer_calls_ask(), but `done` is never called from in here. */
void node_caller_ask(struct node_caller *caller, struct host host, const struct command *request,
                     nameserver_cb *done, void *context);
/* End all its calls without a response. It may ask again afterwards, but not meanwhile. */
void node_caller_close(struct node_caller *caller);

#endif
