/* Which nodes of the topology respond, and where they serve gRPC. They are asked only while calls
 * need to know, and never at an address that a client has named. Gateway thread. */
#ifndef BROKER_GRPC_SESSIONS_NODES_H
#define BROKER_GRPC_SESSIONS_NODES_H

#include "broker/grpc/transport/call.h"

struct node_report {
    bool responds;
    struct host grpc; /* Its name, if it has one, and its IPv4 address. Port 0: none or unknown. */
    uint64_t uptime_ms;
};

struct node_reports {
    size_t count;
    struct node_report of[NODE_ID_MAX];
};

/* Sets gateway->nodes. */
void nodes_open(struct gateway *gateway);
/* Borrows the topology until it returns. */
void nodes_follow(struct gateway *gateway, const struct topology *topology);
void nodes_disconnect(struct gateway *gateway);
/* Once the links' requests have ended. */
void nodes_close(struct gateway *gateway);

/* Waits up to 1.5 s for recent reports. False: the call will run `again`. */
bool nodes_require(struct call *call, struct node_reports *reports, call_step *again);

#endif
