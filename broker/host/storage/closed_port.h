/* The client port of a replica that is not open. It rejects a request for the status with the
 * reason, so that `raftmq doctor` can name it, and closes on any other request, which sends clients
 * elsewhere. It knows no users yet, so it tells nothing that needs a right. Loop thread only. */
#ifndef BROKER_HOST_STORAGE_CLOSED_PORT_H
#define BROKER_HOST_STORAGE_CLOSED_PORT_H

#include "common/net/listener.h"

/* The owner sets the first seven members, and zeroes the rest. */
struct closed_port {
    const struct log *log;
    struct tls *tls;    /* As in struct conn_options, */
    bool tls_only;      /* like this. */
    enum status status; /* Of the rejection, */
    const char *remark;
    const char *fault; /* its FIELD_FAULT, */
    struct slice body; /* and its body. The owner may change these four at any time. */

    enum { PORT_UNTRIED, PORT_LISTENING, PORT_TAKEN } state;
    struct listener listener;
    struct conn_gate gate; /* Has every connection, since none is admitted. */
};

/* The first call listens, and later ones close old connections. If the port is taken, the replica
 * says so when it opens. */
void closed_port_serve(struct closed_port *port, uv_loop_t *loop, struct host host);

/* Runs the loop once, so that nothing refers to `port` afterwards. */
void closed_port_close(struct closed_port *port);

#endif
