/* A planned cut-over repeats the deletions that a raftmq source has made at the front of its
 * queues, lite topics and LMQs: by a purge, by retention, or by name. A source that lost data lacks
 * messages too, so nothing is deleted before the copy has passed its last verification. Engine
 * thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_FRONTS_H
#define BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_FRONTS_H

#include "broker/features/mirror/engine/copy/copier.h"

enum fronts_state {
    FRONTS_IDLE,
    FRONTS_LISTING,        /* Listing the local queues. */
    FRONTS_LISTING_LITE,   /* Listing a page of one topic's local lite queues. */
    FRONTS_COMPARING_LITE, /* Comparing a page of local lite queues with the source's. */
    FRONTS_PLANNED,
    FRONTS_TRIMMING,
};

enum { TRIM_WINDOW = 32 };

/* A zeroed struct is valid. It must not move in memory. It owns the JSON values, which are NULL
 * while it is idle. */
struct fronts {
    enum fronts_state state;
    bool keeps_lmqs;
    int64_t messages; /* How many messages the planned trims delete from ordinary queues. */
    int64_t entries;  /* The most entries that the planned trims delete from lite queues. */
    struct call call;
    struct buf after;
    json_t *spaces;    /* The topics whose lite queues are yet to be compared; the last is next. */
    json_t *own;       /* The current page of local lite queues, as rows of LITE_LIST. */
    size_t compared;   /* How many rows of `own` have been compared. */
    json_t *theirs;    /* A page of the source's lite queues, read after `own`. */
    size_t passed;     /* How many rows of `theirs` sort before the local row being compared. */
    struct buf cursor; /* The last lite queue name of the current topic that has been compared. */
    /* An array with the fields of each planned MIRROR_TRIM, replaced by `true` once it is done. */
    json_t *trims;
    size_t trimmed;
    struct call calls[TRIM_WINDOW];
};

/* Discards the planned deletions and frees all memory. */
void fronts_close(struct fronts *fronts);
/* Plans the deletions in lite queues, but deletes nothing. It runs before the source is fenced,
 * because comparing them would prolong the write pause. Never fails. */
enum task fronts_plan(struct fronts *fronts, struct context *context, const struct copier *copier);
/* Deletes what the source has deleted. Call it only after the verification of the fenced source,
 * whose queue bounds it uses. With `paused`, it only logs what it would delete. Never fails. */
enum task fronts_trim(struct fronts *fronts, struct context *context, struct copier *copier,
                      bool paused);

#endif
