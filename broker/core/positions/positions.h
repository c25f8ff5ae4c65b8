/* Keeps consumers from going on at a position that means other messages by now
 * (docs/decisions/0098).
 *
 * A pulling consumer keeps its position in memory, or in a file if it broadcasts. After a fork
 * (machine/consumers/fork.h) it would skip the new messages below that position. So in a watched
 * queue, a position beyond the group's offset, or without one beyond the fork, counts only with
 * evidence that it is a new one. Doubt repeats messages and skips none. Loop thread only. */
#ifndef BROKER_CORE_POSITIONS_POSITIONS_H
#define BROKER_CORE_POSITIONS_POSITIONS_H

#include "broker/core/service.h"
#include "broker/machine/consumers/fork.h"

struct channel;
struct command;
struct request;

extern const struct service positions_service;

/* What a pull says about its sender. */
struct puller {
    bool lite;     /* Java's lite pull consumer. */
    uint64_t file; /* FIELD_OFFSETS_FILE; 0 without it. */
};
struct puller puller_of(const struct command *pull, int32_t sys_flag);

/* A consumer group's place in a queue, as one request names it. Borrows. */
struct position {
    const struct channel *channel;
    struct slice group;
    struct slice topic; /* As clients name it, also for an LMQ. */
    int32_t queue_id;
    int64_t offset;
    int64_t first;  /* The queue's first offset. */
    int64_t stored; /* The group's offset; -1: it has none. */
    struct puller puller;
};

/* For an ordinary queue. */
struct position position_in_queue(const struct broker *broker, const struct channel *channel,
                                  struct slice group, struct slice topic, int32_t queue_id,
                                  int64_t offset);

enum position_verdict {
    POSITION_FREE,    /* The queue is not watched, or the reader is a tool. */
    POSITION_TRUSTED, /* It is from after the fork, or skips nothing. */
    POSITION_MOVED,   /* The consumer must drop what it holds, and go on at the target. */
    /* It broadcasts, and must go on at the target as if nothing had matched. Told that its offset
     * has moved, Java's client would read the old one from its file again. */
    POSITION_REWOUND,
    POSITION_UNKNOWN, /* Only the heartbeat of this broadcasting client can tell. */
};

struct position_judgment {
    enum position_verdict verdict;
    int64_t target;
    bool only_here;          /* Another replica may not trust the consumer yet. */
    struct fork_watch watch; /* The id is 0 without one. */
    uint64_t joins[2];       /* private: keys of the JOINs that the log lacks, or 0. */
    uint64_t old_offset_key; /* private: of the JOIN that marks a broadcaster's offset as old. */
};

/* For a pull. It has no effect, and may miss in the store (store_reads.h). `commit` is the offset
 * that it commits, or -1. `waits`: it is a long poll. */
struct position_judgment position_judge(const struct broker *broker, const struct position *at,
                                        int64_t commit, bool waits);
/* The pull is answered by that judgment. */
void position_note(struct broker *broker, const struct position *at,
                   const struct position_judgment *judgment);
/* False for a tool's commit, which is meant for the queue as it is now. */
bool position_commit_is_consumers(const struct request *request, struct slice group);
/* Must a consumer's commit of this offset be ignored? Also true, without effect, after a miss in
 * the store or a failed read. */
bool position_commit_is_stale(struct broker *broker, const struct position *at);
/* The result of a commit that is ignored. A client's own timer gets STATUS_OK, and an application
 * that waits for its commit gets the reason. */
enum status position_commit_ignore(struct broker *broker, struct request *request,
                                   struct slice group);
/* The id of the queue's watch; 0 without one. A waiting pull is judged again if it changes. */
uint64_t position_watch_id(const struct broker *broker, struct slice topic);

/* The connection was told this offset: an end of the queue, the result of a search, or with a
 * group that group's offset. `code` is the request's. */
void position_note_told(struct broker *broker, const struct position *at, int32_t code);

/* Within apply. The log has no watch for LMQs, retry topics and earlier feature levels, so each
 * replica watches those for some minutes by itself. For a topic, they begin with its return. */
void positions_on_topic_changed(struct broker *broker, const struct topic *topic, bool deleted);
/* A consumer has a position in a topic that does not exist. */
void positions_on_topic_absent(struct broker *broker, struct slice name);
/* An LMQ has no parent, and an empty name stands for all lite topics of the parent. */
void positions_on_queue_gone(struct broker *broker, struct slice parent, struct slice name);

#endif
