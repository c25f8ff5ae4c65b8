/* Under the fence: reads back the half messages, delays, consumer offsets and unacknowledged pops
 * that the group would serve, and fails unless it has all of the source's. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_READBACK_H
#define BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_READBACK_H

#include "broker/features/mirror/engine/pending/apache.h"

enum readback_step {
    READBACK_LOST, /* What was carried, and has gone since. */
    READBACK_OFFSETS,
    READBACK_POPS,
    READBACK_SOURCE_POPS,
    READBACK_COUNTS,
    READBACK_SOURCE_COUNTS,
    READBACK_LISTING, /* The counts of a raftmq source include messages of deleted topics. */
    READBACK_DONE,
};

struct waiting_counts {
    int64_t halves;
    int64_t delays;
};

/* Zeroed, it is valid. It must not move. */
struct readback {
    enum readback_step step;
    struct call call;
    struct buf after;
    struct buf served; /* Hashes of the own offsets and pops; sorted once all are read. */
    struct waiting_counts here;
    struct waiting_counts there;
};

void readback_close(struct readback *readback);
/* `apache` is NULL for a raftmq source. No round of the offsets may be under way. */
enum task readback_step(struct readback *readback, struct context *context, const struct copy *copy,
                        const struct apache_pending *apache);

#endif
