/* Keeps consumers from continuing at a queue offset that has come to mean other messages
 * (decision 0098).
 *
 * A fork is an event, such as a restore, after which queue offsets are given out again
 * (machine/consumers/fork.h). A pulling consumer keeps its position (the next offset to pull) in
 * memory, or in a file if it broadcasts, so it would skip the new messages below that position.
 * Each forked queue is therefore watched for a while. In a watched queue, a position beyond the
 * consumer group's stored offset, or beyond the fork if there is no such offset, counts only with
 * evidence that it dates from after the fork. A JOIN operation logs that evidence. In doubt,
 * messages are repeated and never skipped. Loop thread only. */
#ifndef BROKER_CORE_PROGRESS_POSITIONS_H
#define BROKER_CORE_PROGRESS_POSITIONS_H

#include "broker/core/service.h"
#include "broker/machine/consumers/fork.h"

struct channel;
struct command;
struct request;

extern const struct service positions_service;

/* What a pull says about its sender. */
struct puller {
    bool lite; /* The sender is Java's lite pull consumer. */
    /* A hash of FIELD_OFFSETS_FILE, which identifies the client's offset file; 0 if absent. */
    uint64_t file;
};
struct puller puller_of(const struct command *pull, int32_t sys_flag);

/* A consumer's offset in a queue, as one request states it. The names are borrowed. */
struct position {
    const struct channel *channel;
    struct slice group;
    struct slice topic; /* The topic as clients name it, which may be the name of an LMQ. */
    int32_t queue_id;
    int64_t offset;
    int64_t first;  /* The queue's first offset. */
    int64_t stored; /* The consumer group's stored offset, or -1 if it has none. */
    struct puller puller;
};

/* Builds a struct position for a queue of an ordinary topic, as opposed to an LMQ. */
struct position position_in_queue(const struct broker *broker, const struct channel *channel,
                                  struct slice group, struct slice topic, int32_t queue_id,
                                  int64_t offset);

enum position_verdict {
    /* No check applies: the queue's offsets were not reused lately, or the reader is a tool. */
    POSITION_FREE,
    /* The offset is known to refer to the current messages, or skips none of them. */
    POSITION_TRUSTED,
    /* The consumer must drop the messages that it holds, and continue at the target offset. */
    POSITION_MOVED,
    /* A broadcasting consumer must continue at the target offset, and is told that no message
     * matched. If it were told that its offset has moved, the Java client would read the old offset
     * from its file again. */
    POSITION_REWOUND,
    /* The offset cannot be judged until this broadcasting client has sent a heartbeat. */
    POSITION_UNKNOWN,
};

struct position_judgment {
    enum position_verdict verdict;
    int64_t target;
    /* The log does not record that the consumer is trusted, so other replicas may not trust it. */
    bool only_here;
    /* Describes the reuse of the queue's offsets (fork.h); its id is 0 if there was none. */
    struct fork_watch watch;
    /* private: the keys of the JOIN operations still to be logged for the consumer group and for
     * the client; 0 where none is needed. */
    uint64_t joins[2];
    /* private: the key of the JOIN operation that would mark a broadcasting consumer's offset as
     * outdated. */
    uint64_t old_offset_key;
};

/* Decides whether a pull's offset can be trusted. It has no side effects, but may need rows that
 * are not in memory (store_reads.h). `commit` is the offset that the pull commits, or -1. `waits`
 * is true for a long poll. */
struct position_judgment position_judge(const struct broker *broker, const struct position *at,
                                        int64_t commit, bool waits);
/* Records that a pull got its response according to this judgment. */
void position_note(struct broker *broker, const struct position *at,
                   const struct position_judgment *judgment);
/* Whether an offset commit comes from a consumer. A tool's commit needs no check, because it refers
 * to the queue as it is now. */
bool position_commit_is_consumers(const struct request *request, struct slice group);
/* Whether a consumer's commit must be ignored, because its offset may date from before the queue's
 * offsets were reused. Also returns true, without side effects, after a cache miss or a failed
 * store read. */
bool position_commit_is_stale(struct broker *broker, const struct position *at);
/* Whether this replica has applied every committed message. A follower, or a leader with a slow
 * disk, may be behind what another replica has served. */
bool replica_knows_every_message(const struct broker *broker);
/* Returns the status for an offset commit that is ignored. A client's periodic commit gets
 * STATUS_OK, and an application that waits for its commit gets an error with the reason. */
enum status position_commit_ignore(struct broker *broker, struct request *request,
                                   struct slice group);
/* Returns the id of the topic's latest reuse of offsets, while consumers are checked for it, or
 * else 0. A waiting pull is judged again if the id changes. */
uint64_t position_watch_id(const struct broker *broker, struct slice topic);
/* Whether that check has only just begun, so that every replica judges running consumers by their
 * stored offsets. */
bool position_watch_is_new(const struct broker *broker, struct slice topic);

/* Records that the broker told the connection this offset: an end of the queue, the result of a
 * search by time, or a consumer group's stored offset. `code` is the request's code. */
void position_note_told(struct broker *broker, const struct position *at, int32_t code);

/* Called during apply when a topic is created, changed or deleted. If a deleted topic is created
 * again, this replica checks its consumers' offsets for some minutes. That covers the cases that
 * the log does not track: LMQs and retry topics. */
void positions_on_topic_changed(struct broker *broker, const struct topic *topic, bool deleted);
/* Records that a consumer has an offset in a topic that does not exist, so that its consumer
 * group's offsets are checked if the topic is created. */
void positions_on_topic_absent(struct broker *broker, struct slice group, struct slice topic);
/* Starts checking one consumer group's positions against its stored offsets, in all queues, at this
 * replica and for some minutes. Returns false, without effect, if they are being checked. */
bool positions_watch_group(struct broker *broker, struct slice group);
/* Starts checking consumers' offsets in a lite topic or LMQ that was deleted. An LMQ has an empty
 * parent, and an empty name stands for all lite topics of the parent. */
void positions_on_queue_gone(struct broker *broker, struct slice parent, struct slice name);

#endif
