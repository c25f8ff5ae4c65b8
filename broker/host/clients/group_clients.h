/* A group's listeners and the connections that they accepted. Loop thread only. */
#ifndef BROKER_HOST_CLIENTS_GROUP_CLIENTS_H
#define BROKER_HOST_CLIENTS_GROUP_CLIENTS_H

#include "common/base/list.h"
#include "common/net/conn_share.h"
#include "common/net/listener.h"

struct group_host;

/* Connections of applications, by their protocol. Nodes, tools and probes are not among them. */
struct client_counts {
    size_t remoting;
    size_t grpc; /* Those that gateways have opened for their clients. */
};

/* Valid when zeroed. The counters outlast a resync. */
struct group_clients {
    struct listener listener;
    struct listener vip_listener;
    bool vip_open;
    struct list connections; /* Owns each struct client_conn until its connection has closed. */
    size_t count;
    size_t
        reserved_count; /* Of them, those beyond maxConnections or the descriptors for clients: */
    struct conn_gate unplaced;       /* before their first request, */
    struct conn_gate administrators; /* and after it, */
    struct conn_gate nodes;          /* unless they have proved to be nodes. */
    struct client_counts applications;
    struct conn_share share;
    uint64_t evictions; /* The broker's counter when it was last acted on. */
    uint64_t rejected;  /* For lack of descriptors. */
    uint64_t rejection_log_due_ms;
    void (*on_closed)(struct group_host *host); /* Set while closing. */
};

/* Listen on the client port. Errors: as listener_open(), logged. */
WARN_UNUSED enum status group_clients_open(struct group_host *host);
/* Each tick. */
void group_clients_tick(struct group_host *host);
/* Listen on the VIP port too, or log why not. */
void group_open_vip(struct group_host *host);
/* Stop listening and close every connection. Calls on_closed once when the last one is gone,
 * perhaps before this returns. */
void group_clients_close(struct group_host *host, void (*on_closed)(struct group_host *host));

/* A listener's on_pending: accept a client. */
void group_on_pending(struct listener *listener);

#endif
