/* One client on one connection. It has a remoting connection of its own to each broker group, so
 * brokers authorize it, list it and check transactions with it as with any client.
 * Gateway thread. */
#ifndef BROKER_GRPC_SESSIONS_SESSION_H
#define BROKER_GRPC_SESSIONS_SESSION_H

#include "broker/grpc/deliveries/leases.h"
#include "broker/grpc/transport/call.h"
#include "common/remoting/attributes/retry_policy.h"

struct cached_group {
    struct name name;
    bool fifo;
    int32_t retries_max;
    int32_t priority_factor;
    struct name lite_topic; /* To which it is bound; empty for an ordinary group. */
    int32_t lite_quota;
    struct retry_policy retry_policy;
    uint64_t holders; /* A digest of the broker groups that it came from. */
    uint64_t expires_ms;
};

/* A client's own connection to one broker group. */
struct session_link {
    struct link link;
    struct session *session;
    struct target *target;
};

/* What a client's receives remember of one consumer group and topic in one broker group. */
struct receive_memory {
    uint64_t subscribe_due_ms;
    uint64_t retry_topic_due_ms;
    uint64_t lite_copy_due_ms; /* Of lite_copy.h. */
    uint32_t batch_limit;      /* As many messages as fit into a response; 0: all. */
    bool broke_off;            /* The client has abandoned a response that it had begun to get. */
};

struct session {
    struct map_node node;
    struct name client_id;
    struct gateway *gateway;
    struct connection *connection; /* NULL once the session has closed. */
    size_t references;             /* The connection, calls and watches. */
    size_t charged;
    uint64_t used_ms;
    uint64_t routed_ms;    /* When a route was last known to name this connection; 0: never. */
    uint64_t terminations; /* NotifyClientTermination calls; each ends the pending receives. */
    int32_t language;
    bool authenticated;
    struct session_link *links[TARGETS_MAX];
    struct call *telemetry;        /* The newest open stream, or NULL. */
    struct map published;          /* Topics, which are also its producer groups. */
    struct buf consumer_heartbeat; /* Encoded from its Settings. */
    struct cached_group group;
    struct leases leases;
    struct map watches;
    struct map sources;
    size_t orphan_bytes; /* Of half messages that wait to be decompressed. */
    uint64_t await_ms;   /* How long its receives wait, by its Settings; 0: unknown. */
};

/* Set call->session; false if there are too many. The client id must be valid. */
bool session_attach(struct call *call);
/* Harmless without a session. */
void session_detach(struct call *call);
void session_release(struct session *session);

/* Close the idle sessions, or all. */
void sessions_expire(struct connection *connection);
void sessions_disconnect(struct connection *connection);

/* Lives as long as the session. */
struct session_link *session_link(struct session *session, struct target *target);

/* Zeroed when new. Valid until the next call, which may evict the oldest. */
struct receive_memory *session_source(struct session *session, struct slice group,
                                      struct slice topic, const struct target *target);

/* Note a topic that the client sends to; true if it is new. */
bool session_publish(struct session *session, struct slice topic);
/* Note its consumer group. Without a subscription, brokers keep the one that they know. */
void session_subscribe(struct session *session, struct slice group,
                       const Pb__Subscription *subscription);

/* Register the call's client at every broker group, or unregister it. */
void session_register(struct call *call);
void session_unregister(struct call *call, struct slice consumer_group);

#endif
