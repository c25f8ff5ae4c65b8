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

/* Receives the result of a link's request. As with rpc_cb, the response is NULL unless the status
 * is STATUS_OK. */
typedef void link_cb(void *context, enum status status, const struct command *response);

struct gateway_ports {
    void *context;
    const struct clock *clock;
    struct gateway_stats *stats; /* May be NULL. */
    const struct log *log;       /* May be NULL. */

    /* These five functions act on a client connection, identified by the `transport` that was given
     * to http2_open(). */
    void (*write)(void *transport, struct slice bytes);
    size_t (*unwritten)(void *transport);
    void (*admit)(void *transport); /* Called when the client has authenticated. */
    /* Starts closing the connection; the port calls http2_close() later. */
    void (*disconnect)(void *transport);
    /* Names the client's fault, as static text, before that. May be NULL. */
    void (*blame)(void *transport, const char *violation);

    /* Opens a remoting connection, which reports its events to link_on_request() and
     * link_on_lost(). Returns NULL on failure. */
    void *(*dial)(void *context, struct link *link, struct host host);
    /* Returns false if nothing was sent. Otherwise `done` is called once, later. If `done` is NULL,
     * the request is one-way. */
    bool (*request)(void *remote, struct command *request, uint64_t timeout_ms, link_cb *done,
                    void *context);
    /* Closes a remoting connection. Its pending requests fail later, and its link gets no more
     * events. */
    void (*hang_up)(void *remote);

    /* The node that this node's replica of a broker group takes for the leader, or 0. May be NULL.
     */
    uint8_t (*leader_id)(void *context, int32_t group_number);

    /* Call job->run() in another thread, and later job_finished() in this one. */
    void (*run_job)(void *context, struct job *job);
};

#endif
