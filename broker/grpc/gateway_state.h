/* The state that the gateway's parts share. gateway.c owns it. Gateway thread. */
#ifndef BROKER_GRPC_GATEWAY_STATE_H
#define BROKER_GRPC_GATEWAY_STATE_H

#include "broker/grpc/links/catalog.h"
#include "common/base/heap.h"
#include "common/base/map.h"
#include "common/base/random.h"
#include "common/remoting/sends/serial.h"

struct call;
struct connection;
struct session;

/* How the lower levels reach the higher ones. gateway.c fills it in. */
struct gateway_handlers {
    /* By HTTP path; NULL if it is not implemented. */
    const struct method *(*find_method)(struct slice path);
    /* A request is complete, or a stream has opened. Passes the call on; see call.h. */
    void (*run_call)(struct call *call);
    /* Called once for each call, with its outcome. */
    void (*count_call)(const struct call *call, enum call_result result);
    /* The call's metadata is about to be freed. May be called again for the same call. */
    void (*detach_call)(struct call *call);
    /* Precedes the cancellation of the connection's calls. */
    void (*close_connection)(struct connection *connection);
    /* A broker group's CHECK_TRANSACTION_STATE for a client. Borrows the request. */
    void (*check_transaction)(struct session *session, struct target *target,
                              const struct command *check);
};

enum { DISCARDED_STREAMS_MAX = 256 };

/* The last streams that a client cancelled after their whole response had been written. */
struct discarded_streams {
    size_t count; /* Ever. */
    int32_t ids[DISCARDED_STREAMS_MAX];
};

enum gateway_state {
    GATEWAY_SERVING,
    GATEWAY_ANNOUNCING, /* Clients were told to leave; calls already on their way are accepted. */
    GATEWAY_FINISHING,  /* No new calls. */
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
    struct list unflushed; /* Connections with output. */
    struct heap timers;    /* Of calls. */
    uint64_t timer_sequence;
    struct list leases; /* By time of renewal. */
    struct list grants; /* The rights that leases rest on, by time of the next check. */
    size_t lease_count;
    size_t session_count;
    size_t held;           /* Bytes held by all calls and sessions, */
    size_t held_anonymous; /* and by connections that have not authenticated. */
    size_t running_calls;  /* Except Telemetry streams, which never end. */
    struct list jobs_waiting;
    struct list jobs_running;
    size_t unpack_left;        /* Bytes that this loop iteration may still decompress itself. */
    uint64_t violation_log_ms; /* When the next such line may be written. */
    uint64_t sweep_ms;
    enum gateway_state state;
    uint64_t state_end_ms; /* Of ANNOUNCING and FINISHING. */
};

static inline uint64_t gateway_now(const struct gateway *gateway)
{
    return clock_monotonic_ms(gateway->ports->clock);
}

#endif
