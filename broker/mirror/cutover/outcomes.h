/* Apache stores a commit first and its marker a moment later. If the fence came between them, the
 * check-back after an abort would commit the message again. So the abort finds the last commits,
 * and has their markers written, by a rollback: that stores nothing else. Engine thread. */
#ifndef BROKER_MIRROR_CUTOVER_OUTCOMES_H
#define BROKER_MIRROR_CUTOVER_OUTCOMES_H

#include "broker/mirror/pending/waiting.h"

/* Sends ended well before the fence, so few commits came in its last moments. */
enum { LAST_COMMITS = 64 };

struct last_commit {
    int64_t position;
    int64_t half_position;
    struct waiting_id identity;
};

/* Zeroed, it is valid. It must not move. */
struct outcomes {
    bool listed;
    uint64_t ticket;
    struct queue_list queues;
    struct flow flow;
    struct scan scan;
    struct call view;
    struct call end;
    size_t count;
    struct last_commit commits[LAST_COMMITS];
};

void outcomes_close(struct outcomes *outcomes);
/* While the source is still fenced: looks in the queues that grew since `since_ms`, a wall time.
 * True when that is done. */
bool outcomes_find(struct outcomes *outcomes, struct context *context, struct copy *copy,
                   int64_t since_ms);
/* When the source stores again, but before it checks back. True when that is done. */
bool outcomes_mark(struct outcomes *outcomes, struct context *context);

#endif
