/* When a cut-over aborts, this finds the last transactions that the fenced Apache source committed,
 * and has it mark them as resolved so that it does not commit them again (last_commits.h). Engine
 * thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_OUTCOMES_H
#define BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_OUTCOMES_H

#include "broker/features/mirror/engine/pending/waiting.h"
#include "common/remoting/mirror/last_commits.h"

/* A zeroed struct is valid. It must not move in memory. */
struct outcomes {
    enum {
        FINDING_TOPICS,
        FINDING_QUEUES,
        FINDING_COMMITS,
        FINDING_MARKERS,
        FINDING_REPEATS
    } finding;
    uint64_t ticket;
    /* The topics that the copier lacks and whose queues must still be listed, each ending in a
     * NUL. */
    struct buf rejected;
    /* The queues still to search, as struct grown_queue; the last one is being read. */
    struct buf queues;
    /* The current queue is read backwards; the offsets from this one on are covered. */
    int64_t unread_end;
    int64_t window; /* How many offsets the last scan covered. */
    /* How many messages read from the current queue were stored before the fence. */
    size_t early_count;
    struct flow flow;
    struct scan scan;
    struct call view;
    struct call end;
    struct last_commits commits;
    enum { MARKING_BEGINS, MARKING_SENDS, MARKING_READS_BACK, MARKING_DONE } marking;
    struct last_markers markers;
    size_t judged;        /* How many commits have been checked for a possible repeat. */
    size_t sent;          /* How many commits have had their marker requested. */
    int64_t awaited;      /* The half offset of the last marker that the source accepted; or -1. */
    int64_t markers_next; /* The next offset to read in the source's marker topic, TOPIC_HALF_OP. */
    uint64_t read_ms;     /* The monotonic time at which to look for new markers. */
    /* The monotonic time at which missing markers count as dropped and are sent again. */
    uint64_t resend_ms;
};

void outcomes_close(struct outcomes *outcomes);
/* Finds the last commits while the source is still fenced; returns true when done. It searches
 * after the "position" in `attempt`, in the queues that grew around its "storedMs" or later. */
bool outcomes_find(struct outcomes *outcomes, struct context *context, struct copy *copy,
                   const json_t *attempt);
/* Has the source write the markers of the commits that were found; returns true when done. Call it
 * once the source stores messages again, but before it resumes check-backs. */
bool outcomes_mark(struct outcomes *outcomes, struct context *context);

#endif
