/* Finds out which nodes of the topology respond, and where they serve gRPC, so that routes can
 * leave out silent nodes. Nodes are asked only while calls need to know, and never at an address
 * that a client has named. Gateway thread. */
#ifndef BROKER_GRPC_SESSIONS_NODES_H
#define BROKER_GRPC_SESSIONS_NODES_H

#include "broker/grpc/transport/call.h"

struct node_report {
    bool responds;
    /* The node's gRPC address: its IPv4 address, and its host name if it has one. The port is 0 if
     * there is none or it is unknown. */
    struct host grpc;
    uint64_t uptime_ms;
};

struct node_reports {
    size_t count;
    struct node_report of[NODE_ID_MAX];
};

/* Sets gateway->nodes. */
void nodes_open(struct gateway *gateway);
/* Updates the nodes to ask from `topology`, which is borrowed only during the call. */
void nodes_follow(struct gateway *gateway, const struct topology *topology);
void nodes_disconnect(struct gateway *gateway);
/* Call once all requests to the nodes have ended. */
void nodes_close(struct gateway *gateway);

/* Fills *reports with recent reports, waiting up to 1.5 s for them. Returns false if the call has
 * to wait; it then runs `again`. */
bool nodes_require(struct call *call, struct node_reports *reports, call_step *again);

#endif
