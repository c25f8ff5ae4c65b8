/* Follows the offsets of consumer groups, to tell a queue that stands still from one that is busy.
 *
 * The leader scans all offsets a few at a time, and keeps a record only where something may be
 * wrong. It reads no index: the age of a backlog is the time since the scan first saw it, so a new
 * leader starts anew. Times are monotonic milliseconds. Loop thread only. */
#ifndef BROKER_CORE_OBSERVE_PROGRESS_WATCH_H
#define BROKER_CORE_OBSERVE_PROGRESS_WATCH_H

#include "broker/core/observe/survey.h"

struct queue_watch {
    int64_t offset;       /* -1: the group has none. */
    int64_t mark;         /* The queue's end at mark_ms, which the group has not reached. */
    uint64_t mark_ms;     /* 0: no message waits. */
    uint64_t still_ms;    /* Since then messages wait and the offset stands; 0: not so. */
    uint64_t touched_ms;  /* A consumer last pulled or committed. */
    uint64_t unlocked_ms; /* Since then it has no lock, although the group holds some; or 0. */
    uint32_t touches;     /* As queue_owner_touches() last returned. */
    bool was_late;        /* The last mark was reached too late. */
};

/* One consumer group on one topic. */
struct pair_watch {
    struct map_node node;
    uint64_t key[2]; /* The hash of the group, and the topic's id. */
    struct name group;
    struct name topic;
    uint64_t pass;
    uint64_t messages;     /* Not consumed. */
    uint64_t changed_ms;   /* The group's first member came, or its last one left. */
    uint64_t moved_ms;     /* An offset moved, */
    uint64_t caught_up_ms; /* and did so past old messages. */
    bool attended;
    bool unmatched;  /* It has a filter, and has been given nothing of the topic, */
    int64_t skipped; /* while its offsets passed so many messages. */
    int32_t queue_count;
    struct queue_watch queues[];
};

/* Zero is empty. */
struct progress_watch {
    struct map pairs;
    size_t size; /* Bytes of them. */
    struct buf cursor;
    uint64_t pass;
    uint64_t next_pass_ms;
};

/* In units of findingDelayMs: the age from which a backlog that moves counts as lag. */
enum { LAG_DELAYS = 5 };

void progress_watch_clear(struct progress_watch *watch);
/* Every BROKER_TICK_MS, on a leader. */
void progress_watch_tick(struct broker *broker);

/* A part of a survey. */
void survey_progress(struct survey *survey);

#endif
