/* A session is one gRPC client on one connection. Brokers tie a client's rights, groups and
 * check-backs to its connection, so each session has its own remoting connection to each broker
 * group. Brokers then treat it like any other client. Gateway thread. */
#ifndef BROKER_GRPC_SESSIONS_SESSION_H
#define BROKER_GRPC_SESSIONS_SESSION_H

#include "broker/grpc/deliveries/leases.h"
#include "broker/grpc/sessions/shortcut.h"
#include "broker/grpc/transport/call.h"
#include "common/remoting/attributes/retry_policy.h"

struct cached_group {
    struct name name;
    bool fifo; /* It is marked as orderly, so its consumers work through a batch in order. */
    bool ignores_order;
    int32_t retries_max;
    int32_t priority_factor;
    /* The topic that a lite consumer group is bound to; empty for an ordinary group. */
    struct name lite_topic;
    int32_t lite_quota;
    struct retry_policy retry_policy;
    /* A digest of the names of the broker groups that these settings came from. */
    uint64_t holders;
    uint64_t expires_ms;
};

/* A client's own connection to one broker group. */
struct session_link {
    struct link link;
    struct session *session;
    struct target *target;
    struct shortcut shortcut;
};

/* The state that a client's receive calls share, for one consumer group and topic in one broker
 * group. */
struct receive_memory {
    uint64_t subscribe_due_ms;
    uint64_t retry_topic_due_ms;
    /* When to copy the client's lite subscriptions to this broker group (lite_copy.h). */
    uint64_t lite_copy_due_ms;
    /* The most messages to pop at once, so that they fit in a response; 0 means no special
     * limit. */
    uint32_t batch_limit;
    bool broke_off; /* The client has abandoned a response that it had begun to get. */
};

struct session {
    struct map_node node;
    struct name client_id;
    struct gateway *gateway;
    struct connection *connection; /* NULL once the session has closed. */
    size_t references; /* Held by the connection, and by the session's calls and watches. */
    size_t charged;
    uint64_t opened_wall_ms;
    uint64_t used_ms;
    /* When a route was last known to lead the client to this connection; 0 if never. */
    uint64_t routed_ms;
    /* The number of NotifyClientTermination calls. Each one ends the pending receives. */
    uint64_t terminations;
    int32_t language;
    bool authenticated;
    struct session_link *links[TARGETS_MAX];
    struct call *telemetry; /* The client's newest open Telemetry stream, or NULL. */
    /* The topics that the client sends to. Their names are also its producer groups. */
    struct map published;
    /* The body of a remoting heartbeat, encoded from the client's Settings. */
    struct buf consumer_heartbeat;
    struct cached_group group;
    struct leases leases;
    struct map watches;
    struct map sources;
    /* The body bytes of check-backs' half messages that wait to be decompressed. */
    size_t orphan_bytes;
    /* How long the client's receives wait, according to its Settings; 0 if unknown. */
    uint64_t await_ms;
};

/* Finds or creates the client's session, and sets call->session. Returns false if there are too
 * many sessions. The client id must be valid. */
bool session_attach(struct call *call);
/* Releases the call's session. Does nothing if the call has none. */
void session_detach(struct call *call);
void session_release(struct session *session);

/* The first function closes the connection's idle sessions, and the second closes all of them. */
void sessions_expire(struct connection *connection);
/* Passes the links of the connection's sessions to probes_watch(). */
void sessions_watch_links(struct connection *connection);
void sessions_disconnect(struct connection *connection);

/* Returns the session's link to a broker group, creating it if necessary. It lives as long as the
 * session. */
struct session_link *session_link(struct session *session, struct target *target);

/* Finds or creates the state of a client's receives; a new one is zeroed. The result is valid until
 * the next call of this function, which may evict the oldest. */
struct receive_memory *session_source(struct session *session, struct slice group,
                                      struct slice topic, const struct target *target);

/* Records a topic that the client sends to. Returns true if the topic is new. */
bool session_publish(struct session *session, struct slice topic);
/* Records the client's consumer group for its heartbeats. If `subscription` is NULL, brokers keep
 * the subscription that they know. */
void session_subscribe(struct session *session, struct slice group,
                       const Pb__Subscription *subscription);

/* These two functions register the call's client with every broker group, or unregister it. */
void session_register(struct call *call);
void session_unregister(struct call *call, struct slice consumer_group);

#endif
