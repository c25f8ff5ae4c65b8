/* The state that the gateway's parts share. gateway.c owns it. Gateway thread. */
#ifndef BROKER_GRPC_GATEWAY_STATE_H
#define BROKER_GRPC_GATEWAY_STATE_H

#include "broker/grpc/links/catalog.h"
#include "common/base/heap.h"
#include "common/base/map.h"
#include "common/base/random.h"
#include "common/base/rejections.h"
#include "common/remoting/sends/serial.h"

struct call;
struct connection;
struct session;

/* Callbacks through which the gateway's lower folders call the higher ones. gateway.c fills them
 * in. */
struct gateway_handlers {
    /* Looks a method up by its HTTP path. Returns NULL if the method is not implemented. */
    const struct method *(*find_method)(struct slice path);
    /* Runs the call's method when a request is complete or a stream has opened. The handler takes
     * over the call, as call.h describes. */
    void (*run_call)(struct call *call);
    /* Called once for each call, with its outcome. */
    void (*count_call)(const struct call *call, enum call_result result);
    /* Called for each error that the gateway itself has found. `reason` is static. */
    void (*count_error)(const struct call *call, const char *reason, enum rejection_weight weight,
                        struct slice text);
    /* Called before the call's metadata is freed. It may be called again for the same call. */
    void (*detach_call)(struct call *call);
    /* Called when a connection closes, before its calls are cancelled. */
    void (*close_connection)(struct connection *connection);
    /* Handles a broker group's CHECK_TRANSACTION_STATE request for a client. Borrows the
     * request. */
    void (*check_transaction)(struct session *session, struct target *target,
                              const struct command *check);
};

enum { DISCARDED_STREAMS_MAX = 256 };

/* The last streams that a client cancelled after their whole response had been written. */
struct discarded_streams {
    size_t count; /* The total number ever discarded; `ids` is a ring of the most recent ones. */
    int32_t ids[DISCARDED_STREAMS_MAX];
};

enum gateway_state {
    GATEWAY_SERVING,
    GATEWAY_ANNOUNCING, /* Clients were told to leave; calls already on their way are accepted. */
    GATEWAY_FINISHING,  /* The gateway accepts no new calls, and waits for the running ones. */
    GATEWAY_CLOSING,
};

enum { ITERATION_UNPACK_MAX = 2 * 1024 * 1024 };

struct gateway {
    const struct gateway_ports *ports;
    const struct gateway_handlers *handlers;
    const struct settings *settings;
    struct random random;
    struct numbering numbering;
    struct catalog catalog;
    struct nodes *nodes;
    struct map topics;
    struct list connections;
    struct list unflushed; /* Connections with output that has not been written yet. */
    struct heap timers;    /* The timers of all calls. */
    uint64_t timer_sequence;
    /* The delivered messages that the gateway renews, ordered by their next renewal. */
    struct list leases;
    /* The access rights that those message leases depend on, ordered by their next check. */
    struct list grants;
    size_t lease_count;
    struct list shortcuts;
    size_t shortcut_count;
    uint64_t shortcut_check_ms;
    size_t lasting_watch_count;
    size_t session_count;
    size_t held; /* Bytes held by all calls and sessions. */
    /* The part of `held` that belongs to connections that have not authenticated. */
    size_t held_anonymous;
    /* The number of running calls, not counting Telemetry streams, which never end. */
    size_t running_calls;
    struct list jobs_waiting;
    struct list jobs_running;
    /* Bytes that the gateway's thread may still decompress in this loop iteration. Larger work goes
     * to a job. */
    size_t unpack_left;
    /* The earliest time at which the next HTTP/2 protocol violation may be logged. */
    uint64_t violation_log_ms;
    uint64_t sweep_ms;
    enum gateway_state state;
    uint64_t state_end_ms; /* When GATEWAY_ANNOUNCING or GATEWAY_FINISHING ends at the latest. */
};

static inline uint64_t gateway_now(const struct gateway *gateway)
{
    return clock_monotonic_ms(gateway->ports->clock);
}

#endif
