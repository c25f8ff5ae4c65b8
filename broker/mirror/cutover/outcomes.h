/* An abort's search for the last commits, and their markers (last_commits.h). Engine thread. */
#ifndef BROKER_MIRROR_CUTOVER_OUTCOMES_H
#define BROKER_MIRROR_CUTOVER_OUTCOMES_H

#include "broker/mirror/pending/waiting.h"
#include "common/remoting/last_commits.h"

/* Zeroed, it is valid. It must not move. */
struct outcomes {
    bool listed;
    uint64_t ticket;
    struct queue_list queues;
    bool has_entry;
    struct queue_entry entry; /* Taken from the list. */
    struct call search;
    struct flow flow;
    struct scan scan;
    struct call view;
    struct call end;
    struct last_commits commits;
};

void outcomes_close(struct outcomes *outcomes);
/* While the source is still fenced: looks in the queues that grew around `fenced_ms`, a wall time,
 * or later. True when that is done. */
bool outcomes_find(struct outcomes *outcomes, struct context *context, struct copy *copy,
                   int64_t fenced_ms);
/* When the source stores again, but before it checks back. True when that is done. */
bool outcomes_mark(struct outcomes *outcomes, struct context *context);

#endif
