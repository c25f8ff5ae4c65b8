/* While the source is fenced, this reads back the half messages, delays, consumer offsets and
 * unacknowledged pops that the group would serve, and fails unless the group has all of the
 * source's. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_READBACK_H
#define BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_READBACK_H

#include "broker/features/mirror/engine/pending/apache.h"

enum readback_step {
    READBACK_LOST, /* Looking for copied half messages and delays that the group has lost since. */
    READBACK_OFFSETS,
    READBACK_POPS,
    READBACK_SOURCE_POPS,
    READBACK_COUNTS,
    READBACK_SOURCE_COUNTS,
    /* Counting the source's pending messages one by one, because a raftmq source's totals include
     * those of deleted topics. */
    READBACK_LISTING,
    READBACK_DONE,
};

struct waiting_counts {
    int64_t halves;
    int64_t delays;
};

/* A zeroed struct is valid. It must not move in memory. */
struct readback {
    enum readback_step step;
    struct call call;
    struct buf after;
    struct buf served; /* Hashes of the local group's offsets and pops; sorted once all are read. */
    struct waiting_counts here;
    struct waiting_counts there;
};

void readback_close(struct readback *readback);
/* Advances the check. `apache` is NULL for a raftmq source. No round of copy->offsets may be
 * running. */
enum task readback_step(struct readback *readback, struct context *context, const struct copy *copy,
                        const struct apache_pending *apache);

#endif
