/* Deletes here what a raftmq source has deleted at the front of its queues, lite topics and LMQs:
 * by a purge, by retention, or by name. A source that began anew lacks messages too, so each
 * deletion waits until the source has proved to be the same since it was read. Engine thread. */
#ifndef BROKER_MIRROR_COPY_FRONTS_H
#define BROKER_MIRROR_COPY_FRONTS_H

#include "broker/mirror/copy/copier.h"

enum fronts_state {
    FRONTS_IDLE,
    FRONTS_SWEEPING,       /* For the source's first offsets. */
    FRONTS_LISTING,        /* The own queues. */
    FRONTS_LISTING_LITE,   /* A page of the own lite queues of one topic. */
    FRONTS_COMPARING_LITE, /* That page with the source's. */
    FRONTS_CONFIRMING,
    FRONTS_TRIMMING,
};

enum { TRIM_WINDOW = 32 };

/* Zeroed, it is valid. It must not move. The JSON values are owned, and NULL between rounds. */
struct fronts {
    struct rounds rounds;
    enum fronts_state state;
    uint64_t ticket;
    struct call call;
    struct buf after;
    json_t *spaces;    /* The topics whose lite queues are yet to be compared; the last is next. */
    json_t *own;       /* Rows of LITE_LIST, */
    size_t compared;   /* of which so many are done. */
    json_t *theirs;    /* The source's rows, read after `own`, */
    size_t passed;     /* of which so many have lower names. */
    struct buf cursor; /* The name up to which the topic is done. */
    json_t *trims;     /* The fields of each MIRROR_TRIM that is due; true once it is done. */
    size_t trimmed;
    struct call calls[TRIM_WINDOW];
};

void fronts_close(struct fronts *fronts);
/* Only after a round of the metadata. `life` has the rounds of source_life.h. During a cut-over,
 * only rounds that are awaited begin, because a deletion would disturb the read-back. */
void fronts_step(struct fronts *fronts, struct context *context, struct copier *copier,
                 struct rounds *life);

#endif
