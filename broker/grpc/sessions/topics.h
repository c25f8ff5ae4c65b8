/* A cache of each topic's queues, and the choice of a queue. Gateway thread.
 *
 * It asks the broker groups, not a nameserver: a route omits a group that is down, which would
 * move FIFO keys. A group that does not respond keeps its last known queues. The nameserver's
 * route adds only where writes are barred, as by `mqadmin wipeWritePerm` or brokerPermission. */
#ifndef BROKER_GRPC_SESSIONS_TOPICS_H
#define BROKER_GRPC_SESSIONS_TOPICS_H

#include "broker/grpc/transport/call.h"

enum shard_state { SHARD_UNKNOWN, SHARD_ABSENT, SHARD_PRESENT };

/* A topic's part in one broker group. Counts are 0 where its permission forbids the use. */
struct shard {
    enum shard_state state;
    int32_t readable;
    int32_t writable;
    int32_t configured;   /* Whatever the permission. */
    Pb__MessageType type; /* UNSPECIFIED: all types. */
};

struct topic_view {
    struct map_node node;
    struct name name;
    struct gateway *gateway;
    struct shard shards[TARGETS_MAX]; /* By target index. */
    bool barred[TARGETS_MAX];         /* The route has no write permission there. */
    bool routing;                     /* A nameserver has yet to respond. */
    uint64_t route_asked_ms;
    uint64_t routed_ms;    /* When the last route request that has ended began. */
    size_t pending;        /* Responses of the current refresh. */
    uint64_t asked_ms;     /* When the current or last refresh began. */
    uint64_t refreshed_ms; /* When the last complete refresh began. */
    struct list waiting;
    uint64_t rotation;
};

enum topic_need {
    TOPIC_ASKED,    /* CACHED, or the groups were asked after the call began and none has it. */
    TOPIC_CACHED,   /* Some group has the topic. */
    TOPIC_ROUTED,   /* And its route is recent, unless the nameserver is slow. */
    TOPIC_FRESH,    /* ROUTED, and the groups were asked after the call began. */
    TOPIC_COMPLETE, /* ROUTED, and every group's part is known and recent. */
};

/* The view, valid during this step. NULL if the call has failed, or will run `again`. */
struct topic_view *topics_require(struct call *call, struct slice name, enum topic_need need,
                                  call_step *again);

/* The same, from groups that were asked at since_ms or later. */
struct topic_view *topics_require_since(struct call *call, struct slice name, enum topic_need need,
                                        uint64_t since_ms, call_step *again);

/* The group has responded that it lacks the topic. */
void topics_note_absent(struct gateway *gateway, struct slice name, const struct target *target);

/* The number of queues that producers may use there. */
static inline int32_t topic_writable(const struct topic_view *view, const struct target *target)
{
    return view->barred[target->index] ? 0 : view->shards[target->index].writable;
}

/* Drop unused views; all, if the gateway is closing. */
void topics_expire(struct gateway *gateway);

/* Choose by the FIFO key, or in rotation if it is empty. NULL if no queue is writable. Barring a
 * group moves only its own keys. */
struct target *topic_choose_queue(struct topic_view *view, struct slice key, int32_t *queue_id);

#endif
