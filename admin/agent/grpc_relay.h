/* The agent as a gRPC endpoint. It passes an application's calls to one gateway, pings that, and
 * repeats the open calls at the next when it breaks or falls silent. Loop thread only. */
#ifndef ADMIN_AGENT_GRPC_RELAY_H
#define ADMIN_AGENT_GRPC_RELAY_H

#include "admin/agent/agent.h"

/* The owner sets the first three fields and zeroes the others. It must stay until the loop has
 * returned. */
struct grpc_relay {
    struct agent *agent;
    struct agent_servers gateways;
    struct agent_tls tls;
    size_t preferred; /* Of the gateways. */
    struct listener listener;
    uv_timer_t timer;
    struct list clients;
};

/* Errors: STATUS_IO  it cannot listen; nothing is open. */
WARN_UNUSED enum status grpc_relay_open(struct grpc_relay *relay, struct host listen);
void grpc_relay_close(struct grpc_relay *relay);

#endif
