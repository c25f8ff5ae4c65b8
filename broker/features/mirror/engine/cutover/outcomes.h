/* An abort's search for the last commits, and their markers (last_commits.h). Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_OUTCOMES_H
#define BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_OUTCOMES_H

#include "broker/features/mirror/engine/pending/waiting.h"
#include "common/remoting/mirror/last_commits.h"

/* Zeroed, it is valid. It must not move. */
struct outcomes {
    enum {
        FINDING_TOPICS,
        FINDING_QUEUES,
        FINDING_COMMITS,
        FINDING_MARKERS,
        FINDING_REPEATS
    } finding;
    uint64_t ticket;
    struct buf
        rejected; /* Topics that the copier lacks and that are still to list, each with a NUL. */
    struct buf queues;  /* Those still to read; the last is under way. */
    int64_t unread_end; /* That queue is read backwards, and has been from here on. */
    int64_t window;     /* Offsets that the last scan took. */
    size_t early_count; /* Messages in it that preceded the fence. */
    struct flow flow;
    struct scan scan;
    struct call view;
    struct call end;
    struct last_commits commits;
    enum { MARKING_BEGINS, MARKING_SENDS, MARKING_READS_BACK, MARKING_DONE } marking;
    struct last_markers markers;
    size_t judged;        /* Of the commits. */
    size_t sent;          /* Of the commits. */
    int64_t awaited;      /* The half offset of the last marker that the source took; or -1. */
    int64_t markers_next; /* The next offset to read among its markers. */
    uint64_t read_ms;     /* Monotonic: when to look for further ones, */
    uint64_t resend_ms;   /* and when to take them for dropped. */
};

void outcomes_close(struct outcomes *outcomes);
/* While the source is still fenced: looks behind the "position" that the attempt's notes have, in
 * the queues that grew around their "storedMs" or later. True when that is done. */
bool outcomes_find(struct outcomes *outcomes, struct context *context, struct copy *copy,
                   const json_t *attempt);
/* When the source stores again, but before it checks back. True when that is done. */
bool outcomes_mark(struct outcomes *outcomes, struct context *context);

#endif
