/* The clock and sockets of the gateway. service.c implements them, and so do the tests.
 * Gateway thread. */
#ifndef BROKER_GRPC_PORTS_H
#define BROKER_GRPC_PORTS_H

#include "broker/grpc/stats.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/remoting/command.h"
#include "common/remoting/message.h"

struct job;
struct link;

/* As rpc_cb: the response is NULL unless the status is STATUS_OK. */
typedef void link_cb(void *context, enum status status, const struct command *response);

struct gateway_ports {
    void *context;
    const struct clock *clock;
    struct gateway_stats *stats; /* May be NULL, */
    const struct log *log;       /* and so may this. */

    /* Client connections, by the transport given to http2_open(). */
    void (*write)(void *transport, struct slice bytes);
    size_t (*unwritten)(void *transport);
    void (*admit)(void *transport);      /* The client has authenticated. */
    void (*disconnect)(void *transport); /* http2_close() follows later. */

    /* A remoting connection, which reports to link_on_request() and link_on_lost(); or NULL. */
    void *(*dial)(void *context, struct link *link, struct host host);
    /* False if nothing was sent. Otherwise `done` is called once, later; NULL makes it oneway. */
    bool (*request)(void *remote, struct command *request, uint64_t timeout_ms, link_cb *done,
                    void *context);
    /* Pending requests fail later; the link gets no more events. */
    void (*hang_up)(void *remote);

    /* Call job->run() in another thread, and later job_finished() in this one. */
    void (*run_job)(void *context, struct job *job);
};

#endif
