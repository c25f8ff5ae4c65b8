/* The HTTP/2 sessions of a gRPC application and of its gateways, and the calls between them.
 *
 * A call is kept whole until it has ended, and so is a small response, so a repeat is invisible.
 * Only Telemetry streams both ways; its repeat begins with the last Settings. It touches no
 * connection. Loop thread only. */
#ifndef ADMIN_AGENT_GRPC_CALLS_H
#define ADMIN_AGENT_GRPC_CALLS_H

#include "admin/agent/agent.h"
#include "common/remoting/sends/serial.h"

#include <nghttp2/nghttp2.h>

enum { GRPC_RECEIVES_KEPT = 256 };

/* Neither may move. */
struct grpc_calls {
    struct agent *agent;
    nghttp2_session *http2;
    struct map by_stream;
    struct list waiting; /* For a gateway. */
    struct numbering numbering;
    struct grpc_upstream *latest; /* Which was last given a call; or NULL. */
};

struct grpc_upstream {
    nghttp2_session *http2;
    struct map by_stream;
    bool going_away; /* Its node is stopping. */
    bool has_served;
    struct grpc_calls *calls; /* NULL until it is given one. */
    /* A gateway renews the messages of a receive, unless it hears that the client cancelled it too
     * late. nghttp2 may not reset a closed stream, so these frames go between its own. */
    struct buf late_resets;
    struct {
        int32_t stream;
        int32_t their_stream;
    } receives[GRPC_RECEIVES_KEPT];
    size_t receive_count;
};

void grpc_calls_init(struct grpc_calls *calls, struct agent *agent);
/* After its upstreams. */
void grpc_calls_close(struct grpc_calls *calls);
/* Submits those that wait. */
void grpc_calls_start(struct grpc_calls *calls, struct grpc_upstream *upstream);

void grpc_upstream_init(struct grpc_upstream *upstream);
/* Its calls wait again. */
void grpc_upstream_close(struct grpc_upstream *upstream);

#endif
