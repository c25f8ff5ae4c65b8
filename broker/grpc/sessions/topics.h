/* A cache of each topic's queues, and the choice of a queue. Gateway thread.
 *
 * It asks the broker groups, not a nameserver: a route omits a group that is down, which would
 * move FIFO keys. A group that does not respond keeps its last known queues. */
#ifndef BROKER_GRPC_SESSIONS_TOPICS_H
#define BROKER_GRPC_SESSIONS_TOPICS_H

#include "broker/grpc/transport/call.h"

enum shard_state { SHARD_UNKNOWN, SHARD_ABSENT, SHARD_PRESENT };

/* A topic's part in one broker group. Counts are 0 where its permission forbids the use. */
struct shard {
    enum shard_state state;
    int32_t readable;
    int32_t writable;
    Pb__MessageType type; /* UNSPECIFIED: all types. */
};

struct topic_view {
    struct map_node node;
    struct name name;
    struct gateway *gateway;
    struct shard shards[TARGETS_MAX]; /* By target index. */
    size_t pending;                   /* Responses of the current refresh. */
    uint64_t asked_ms;                /* When the current or last refresh began. */
    uint64_t refreshed_ms;            /* When the last complete refresh began. */
    struct list waiting;
    uint64_t rotation;
};

enum topic_need {
    TOPIC_CACHED,   /* Some group has the topic. */
    TOPIC_FRESH,    /* The groups were asked after the call began. */
    TOPIC_COMPLETE, /* Every group's part is known, and recent. */
};

/* The view, valid during this step. NULL if the call has failed, or will run `again`. */
struct topic_view *topics_require(struct call *call, struct slice name, enum topic_need need,
                                  call_step *again);

/* Drop unused views; all, if the gateway is closing. */
void topics_expire(struct gateway *gateway);

/* Choose by the FIFO key, or in rotation if it is empty. NULL if no queue is writable. */
struct target *topic_choose_queue(struct topic_view *view, struct slice key, int32_t *queue_id);

#endif
