/* The one account of a consumer group in a topic: what waits, what is in flight, and which message
 * has to finish next, whether the group pulls or pops (decision 0135). outcomes.h counts what it
 * has finished and failed. Meaningful on the leader. Reads no paged rows. Loop thread only. */
#ifndef BROKER_CORE_STATS_GROUP_ACCOUNT_H
#define BROKER_CORE_STATS_GROUP_ACCOUNT_H

#include "broker/machine/consumers/queue_work.h"

struct broker;

enum group_way {
    WAY_ABSENT, /* No consumer has sent a heartbeat. */
    WAY_PUSH,   /* The client library pulls from every queue, and commits every few seconds. */
    WAY_PULL,   /* The application chooses its queues, and when to commit. */
    WAY_POP,
    WAY_NONE, /* Its offsets are stale: its consumers broadcast, have left the topic, or keep theirs
                 elsewhere. */
};

/* Borrows from the broker, within one turn. */
struct group_account {
    const struct broker *broker;
    struct slice group;
    const struct topic *topic;
    const struct client_group *members; /* NULL with WAY_ABSENT. */
    enum group_way way;
    struct group_work work;
};

struct queue_account {
    struct queue_work work;
    int64_t pulled;     /* Where the group's last pull here ended; 0 if that is not known. */
    uint64_t lag;       /* Messages that are neither committed nor acknowledged. */
    uint64_t in_flight; /* Those of them that are popped or pulled, while the group has members. */
    int64_t oldest;     /* The offset of the oldest of them, or the queue's end. */
    int64_t wanted;     /* The same, without those that a pull consumer has passed over. */
};

enum front_state {
    FRONT_NONE,   /* Nothing has to finish now. */
    FRONT_QUEUED, /* The message is not popped. A consumer may have pulled it. */
    FRONT_POPPED,
    FRONT_PAGED, /* It is popped, but not in memory, so its offset is an estimate. */
};

/* The message that has to finish next. The group makes progress in the queue while this changes. */
struct queue_front {
    enum front_state state;
    /* It may be below the queue's first offset, so that retention does not look like progress. */
    int64_t offset;
    uint64_t pop_ms; /* Tells an unordered message's deliveries apart; otherwise 0. */
};

struct group_account group_account_open(const struct broker *broker, struct slice group,
                                        const struct topic *topic);
struct queue_account queue_account_of(const struct group_account *group, const struct queue *queue);
struct queue_front queue_front_of(const struct group_account *group, const struct queue *queue);

/* The sums of queue_account over the topic's readable queues. */
struct account_sum {
    uint64_t lag;
    uint64_t in_flight;
};
struct account_sum group_account_sum(const struct group_account *group);

/* Whether the group runs, and all its consumers have subscribed to other topics only. */
bool group_has_left(const struct broker *broker, struct slice group, struct slice topic);

#endif
