/* A planned cut-over deletes here what a raftmq source has deleted at the front of its queues, lite
 * topics and LMQs: by a purge, by retention, or by name. A source that lost data lacks messages
 * too, so nothing goes before the copy has passed its last verification. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_FRONTS_H
#define BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_FRONTS_H

#include "broker/features/mirror/engine/copy/copier.h"

enum fronts_state {
    FRONTS_IDLE,
    FRONTS_LISTING,        /* The own queues. */
    FRONTS_LISTING_LITE,   /* A page of the own lite queues of one topic. */
    FRONTS_COMPARING_LITE, /* That page with the source's. */
    FRONTS_PLANNED,
    FRONTS_TRIMMING,
};

enum { TRIM_WINDOW = 32 };

/* Zeroed, it is valid. It must not move. The JSON values are owned, and NULL while idle. */
struct fronts {
    enum fronts_state state;
    bool keeps_lmqs;
    int64_t messages; /* That the trims delete from ordinary queues, */
    int64_t entries;  /* and at most from lite queues. */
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

/* Forgets the plan. */
void fronts_close(struct fronts *fronts);
/* Compares the lite queues, which takes too long for the write pause. It deletes nothing. */
enum task fronts_plan(struct fronts *fronts, struct context *context, const struct copier *copier);
/* Only after the verifier's round under the fence, whose bounds it uses for the ordinary queues.
 * With `paused`, it only logs what would go. Neither function fails. */
enum task fronts_trim(struct fronts *fronts, struct context *context, struct copier *copier,
                      bool paused);

#endif
