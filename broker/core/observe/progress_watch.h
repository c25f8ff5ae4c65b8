/* Follows what consumer groups finish (group_account.h), to tell a stuck queue from a busy one.
 *
 * The leader scans all offsets a few at a time, and keeps a record only where something may be
 * wrong. It reads no index: the age of a backlog is the time since the scan first saw it, so a new
 * leader starts anew. Times are monotonic milliseconds. Loop thread only. */
#ifndef BROKER_CORE_OBSERVE_PROGRESS_WATCH_H
#define BROKER_CORE_OBSERVE_PROGRESS_WATCH_H

#include "broker/core/observe/survey.h"
#include "broker/core/stats/group_account.h"
#include "broker/core/stats/lag_history.h"
#include "broker/core/stats/traffic.h"

struct queue_watch {
    int64_t offset; /* The consumer group's offset at the last scan; -1 if it has none. */
    int64_t passed; /* That offset, less the popped messages that are not acknowledged. */
    struct queue_front front;
    /* The queue's end offset at mark_ms. The consumer group has not reached it yet. */
    int64_t mark;
    uint64_t mark_ms; /* When `mark` was taken; 0 if no message waits. */
    /* Since when `front` has not changed; 0 with FRONT_NONE. */
    uint64_t still_ms;
    uint64_t touched_ms; /* When a consumer last pulled from the queue or committed an offset. */
    /* Since when the queue has been unlocked although its consumer group holds other locks;
     * otherwise 0. */
    uint64_t unlocked_ms;
    uint32_t touches; /* The last result of queue_owner_touches(), to detect new activity. */
    /* The consumer group took LAG_DELAYS times findingDelayMs or more to reach the previous
     * `mark`. */
    bool was_late;
};

/* The progress of one consumer group on one topic. */
struct pair_watch {
    struct map_node node;
    uint64_t key[2]; /* The hash of the group, and the topic's id. */
    struct name group;
    struct name topic;
    uint64_t pass;
    uint64_t messages;     /* The number of messages not yet consumed. */
    uint64_t served_ms;    /* As subscription_served_ms(), by the log's clock. */
    uint64_t changed_ms;   /* When the consumer group's first member came, or its last one left. */
    uint64_t moved_ms;     /* When a front last changed. */
    uint64_t caught_up_ms; /* When the group last finished a message of an old backlog. */
    uint64_t caught_up_age_ms; /* The highest age of such a backlog. */
    bool caught_up_inherited;  /* It may be older, since it is from before this leader. */
    bool attended;
    enum attendance attendance;
    bool unmatched; /* The consumer group has a filter, under which it has received no message. */
    /* The number of messages that the offsets have passed while `unmatched` was set. */
    int64_t skipped;
    int32_t queue_count;
    struct queue_watch queues[];
};

/* The pairs of consumer group and topic that are being watched. Valid and empty when zeroed. */
struct progress_watch {
    struct map pairs;
    size_t size; /* The bytes allocated for `pairs`. */
    struct buf cursor;
    uint64_t pass;
    uint64_t next_pass_ms;
    struct lag_history lags;
};

/* Multiples of findingDelayMs. They are the times that a correct application may need. */
enum {
    TAKEOVER_DELAYS = 2, /* To outwait a departed member's queue lock, and then to rebalance. */
    LAG_DELAYS = 5,      /* To work off a backlog. */
    LISTENER_DELAYS = 5, /* To finish one message. */
    RESTART_DELAYS = 5,  /* To restart a service. */
    HOURLY_DELAYS = 65,  /* Between hourly batches or commits, and for one run of a job. */
    DAILY_DELAYS = 1500, /* Between the runs of a daily job. */
};

void progress_watch_clear(struct progress_watch *watch);
/* Call every BROKER_TICK_MS, on a leader. */
void progress_watch_tick(struct broker *broker);

/* Adds the observations about consumers' progress to the report. */
void survey_progress(struct survey *survey);

#endif
