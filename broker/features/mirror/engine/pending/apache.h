/* Carries what waits in an Apache broker: half messages, delay levels, timers, unacknowledged pops.
 *
 * A round reads how far the broker's services have come, then the ends of their topics, then the
 * metadata, and then what is new in those topics. In that order, whatever it takes for done is
 * done, and each message's topic is known. It carries what waits and withdraws what no longer does.
 * So the long first round runs before the fence, and the round under the fence is exact. Engine
 * thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_PENDING_APACHE_H
#define BROKER_FEATURES_MIRROR_ENGINE_PENDING_APACHE_H

#include "broker/features/mirror/engine/links/scan.h"
#include "broker/features/mirror/engine/pending/halves.h"
#include "broker/features/mirror/engine/pending/pops.h"
#include "broker/features/mirror/engine/pending/timers.h"

enum { LEVELS_MAX = 256, STREAMS_MAX = 5 + LEVELS_MAX + REVIVE_QUEUES_MAX };

/* In the order of reading. */
enum stream_kind {
    STREAM_SURVEY,
    STREAM_OPS,
    STREAM_HALVES,
    STREAM_EXPIRED,
    STREAM_LEVEL,
    STREAM_TIMERS,
    STREAM_REVIVE,
};

/* A queue of a system topic. */
struct stream {
    enum stream_kind kind;
    int32_t queue_id;
    int64_t next; /* -1: not begun. */
    int64_t end;
    int64_t read_end; /* That of the last round. */
    struct call call;
    int64_t delay_ms;   /* Of a level, */
    int64_t fired;      /* the offset that it delivers next, */
    struct buf carried; /* and the offset and key of each message that was carried. */
};

enum apache_step {
    APACHE_PROGRESS,
    APACHE_ENDS,
    APACHE_METADATA,
    APACHE_STREAMS,
    APACHE_DOUBTS,  /* This and the next: only under the fence. */
    APACHE_RETRIES, /* The pop retry topics. */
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
    bool has_popped; /* Some consumer has. */
    int64_t wheel_period_ms;
    int64_t ops_checked; /* The checker's offset in the op topic. */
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
    struct queue_entry entry; /* The queue that is read after the streams; no topic: none. */
    json_t *retries;          /* Pop retry queues still to read: [topic, group, queue, offset]. */
};

/* `config` is the body of GET_BROKER_CONFIG. NULL, with context->failure, if it is not usable. */
struct apache_pending *apache_pending_new(struct context *context, const struct copy *copy,
                                          struct slice config);
/* Accepts NULL. */
void apache_pending_free(struct apache_pending *pending);

/* One round. With `still`, the source is fenced and all its queues are copied. */
enum task apache_pending_step(struct apache_pending *pending, struct context *context,
                              struct copy *copy, bool still);

#endif
