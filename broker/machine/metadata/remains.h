/* What would be lost with some queues of a topic, with a topic, or with the whole broker group.
 * A scan takes steps of bounded work, and entries may be applied between them. It only reads the
 * state. Loop thread only. */
#ifndef BROKER_MACHINE_METADATA_REMAINS_H
#define BROKER_MACHINE_METADATA_REMAINS_H

#include "broker/machine/machine.h"

enum {
    REMAINS_LAGS_MAX = 16,
    REMAINS_STEP = 16384, /* A budget that suits one loop iteration. */
};

/* Messages. Those that several consumer groups await count once for each. */
struct remains {
    uint64_t unread; /* By consumer groups that read the topic (readers.h); also retry topics. */
    uint64_t unacknowledged; /* Popped. */
    uint64_t unconsumed;     /* Retained in topics where no consumer group has offsets. */
    /* For one whole topic: in the retry topics of its consumer groups, in any state. Those mix
     * topics, so they may be another topic's. */
    uint64_t retries;
    uint64_t delayed;
    uint64_t pending; /* Half messages without a claim, */
    uint64_t expired;
    uint64_t claims;       /* and those with an open one; of a group, lost commits too. */
    uint64_t arrived;      /* Became visible during the scan, which may have missed them. */
    uint64_t dead_letters; /* Unresolved. No consumer will come for them. */
    int32_t queue_end;     /* For one topic: no queue from this id on holds any of the above. */
};

/* Is nothing left but dead letters? That lasts only while no message can be written. */
bool remains_empty(const struct remains *remains);

struct remains_lag {
    struct name group; /* Empty: the topic has no consumer group. */
    struct name topic;
    uint64_t unread;
    uint64_t unacknowledged;
};

struct remains_scan {
    struct name topic; /* Empty: the whole broker group. */
    int32_t first_queue;
    /* The results, once a step has returned STATUS_OK. */
    struct remains found;
    uint64_t lag_count; /* All that were found; `lags` has the first REMAINS_LAGS_MAX. */
    struct remains_lag lags[REMAINS_LAGS_MAX];
    /* private from here */
    enum { REMAINS_BEGIN, REMAINS_OFFSETS, REMAINS_TOPICS } phase;
    struct buf cursor;
    struct map consumed; /* Ids of the topics that have a consumer group. */
    uint64_t topic_id;
    uint64_t visible; /* How many messages had become visible at the beginning. */
};

/* Prepare a scan of a topic's queues from first_queue on, or of everything if `topic` is empty.
 * Copies the name, which must fit a struct name. End with remains_scan_close(). */
void remains_scan_init(struct remains_scan *scan, struct slice topic, int32_t first_queue);
void remains_scan_close(struct remains_scan *scan);

/* Examine about `budget` queues. STATUS_PENDING: call again, with this machine or the one that has
 * replaced it. STATUS_OK: the results are complete, and a further step begins a new scan. A topic
 * that does not exist has no remains. */
WARN_UNUSED enum status machine_remains_step(const struct machine *machine,
                                             struct remains_scan *scan, size_t budget);

/* For a kind of state that holds further readers of `parent`, which may be NULL: whether the scan
 * of `topic` has yet to count their messages. Those of a topic that nobody consumes are counted. */
bool remains_lacks(const struct remains_scan *scan, const struct topic *topic,
                   const struct topic *parent);

#endif
