/* Half messages, delayed messages and unacknowledged pops are in no ordinary queue, so this folder
 * copies them separately, as records (MIRROR_CARRY). This file does so for an Apache broker, which
 * keeps them in system topics.
 *
 * A round reads how far the broker's services have come, then the ends of their topics, then the
 * metadata, and then the new messages in those topics. In that order, whatever it takes for done is
 * done, and each message's topic is known. It copies what is pending and withdraws what no longer
 * is. So the long first round runs while the source serves, and the round after it is fenced is
 * exact. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_PENDING_APACHE_H
#define BROKER_FEATURES_MIRROR_ENGINE_PENDING_APACHE_H

#include "broker/features/mirror/engine/links/scan.h"
#include "broker/features/mirror/engine/pending/halves.h"
#include "broker/features/mirror/engine/pending/pops.h"
#include "broker/features/mirror/engine/pending/timers.h"

enum { LEVELS_MAX = 256, STREAMS_MAX = 5 + LEVELS_MAX + REVIVE_QUEUES_MAX };

/* The kinds of system queues, in the order in which a round reads them. */
enum stream_kind {
    STREAM_SURVEY,
    STREAM_OPS,
    STREAM_HALVES,
    STREAM_EXPIRED,
    STREAM_LEVEL,
    STREAM_TIMERS,
    STREAM_REVIVE,
};

/* One queue of an Apache system topic, and how far it has been read. */
struct stream {
    enum stream_kind kind;
    int32_t queue_id;
    int64_t next; /* The next offset to read; -1 before the first round. */
    int64_t end;
    int64_t read_end; /* The queue's end offset in the previous round. */
    struct call call;
    int64_t delay_ms; /* For a delay level: its delay. */
    int64_t fired;    /* For a delay level: the offset that Apache delivers next. */
    /* For a delay level: the queue offset and key of each message that was copied. */
    struct buf carried;
};

enum apache_step {
    APACHE_PROGRESS,
    APACHE_ENDS,
    APACHE_METADATA,
    APACHE_STREAMS,
    /* Looking for timers that have just fired. This step and the next run only while the source is
     * fenced. */
    APACHE_DOUBTS,
    APACHE_RETRIES, /* Copying the unacknowledged messages of the pop retry topics. */
    APACHE_FLUSH,
};

struct apache_pending {
    enum apache_step step;
    struct outlet outlet;
    struct halves halves;
    struct timers timers;
    struct pops pops;
    struct name revive_topic;
    bool has_wheel;
    bool has_popped; /* Some consumer has popped messages at the source. */
    int64_t wheel_period_ms;
    int64_t ops_checked; /* The offset of Apache's transaction checker in TOPIC_HALF_OP. */
    uint64_t ticket;
    bool offsets_read;
    struct call levels;
    struct call wheel;
    size_t stream_count;
    size_t stream_at;
    struct stream streams[STREAMS_MAX];
    struct scan scan;
    struct call call;
    struct queue_list doubts;
    /* The queue that is being searched for fired timers; its topic is empty if there is none. */
    struct queue_entry entry;
    /* The pop retry queues still to read, as objects with "topic", "group", "queue" and offsets. */
    json_t *retries;
};

/* `config` is the body of the source's GET_BROKER_CONFIG response. Returns NULL and sets
 * context->failure if those settings are unusable. */
struct apache_pending *apache_pending_new(struct context *context, const struct copy *copy,
                                          struct slice config);
/* Accepts NULL. */
void apache_pending_free(struct apache_pending *pending);

/* Advances one round. `still` means that the source is fenced and all its queues are copied. */
enum task apache_pending_step(struct apache_pending *pending, struct context *context,
                              struct copy *copy, bool still);

#endif
