/* The clock and sockets of the mirror engine. service.c implements them, and so do the tests.
 * Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_PORTS_H
#define BROKER_FEATURES_MIRROR_ENGINE_PORTS_H

#include "common/base/clock.h"
#include "common/base/host.h"
#include "common/base/log.h"
#include "common/remoting/command.h"

/* Whom a connection reaches, which decides its TLS. */
enum peer_role { PEER_REPLICA, PEER_NAMESERVER, PEER_SOURCE };

struct peer_options {
    enum peer_role kind;
    bool tls;          /* Of PEER_SOURCE, */
    const char *trust; /* with the path of its CA bundle, or "". */
};

/* As rpc_cb: the response is NULL unless the status is STATUS_OK. */
typedef void mirror_cb(void *context, enum status status, const struct command *response);

struct mirror_ports {
    void *context;
    const struct clock *clock;
    const struct log *log; /* May be NULL. */
    struct random *random;

    /* A connection that is made on demand, and again after a loss. NULL if TLS cannot be set up. */
    void *(*open)(void *context, struct host host, const struct peer_options *options);
    /* STATUS_PENDING: `done` is called once, later. Otherwise nothing was sent. */
    enum status (*request)(void *remote, struct command *request, uint64_t timeout_ms,
                           mirror_cb *done, void *context);
    /* Pending requests fail later. */
    void (*close)(void *remote);
};

#endif
