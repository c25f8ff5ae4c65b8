/* Gives HTTP threads the latest statistics that each group has published. Any thread. The lock is
 * only among readers, so it never blocks a group. */
#ifndef BROKER_HTTP_READINGS_H
#define BROKER_HTTP_READINGS_H

#include "broker/features/mirror/mirror.h"
#include "broker/grpc/stats.h"
#include "broker/host/group_feed.h"
#include "broker/host/node_view.h"

#include <pthread.h>

struct readings {
    const struct settings *settings;
    uint64_t started_ms; /* When the HTTP service started, by the wall clock. */
    struct node_board *board;
    const char *_Atomic unready; /* Why the node as a whole is not ready, or NULL. */
    struct gateway_stats gateway;
    struct mirror_stats mirrors;
    pthread_mutex_t lock;
};

void readings_init(struct readings *readings, const struct settings *settings,
                   struct node_board *board);
void readings_close(struct readings *readings);

/* Returns the newest view of the node's replicas. The caller must release it. */
struct node_view *readings_view(struct readings *readings);

/* Copies the latest sample of view->plan.replicas[replica]. A group that has stopped publishing is
 * reported as not ready and not leading. */
void readings_sample(struct readings *readings, const struct node_view *view, size_t replica,
                     struct group_sample *out);

/* Appends the replica's packed table of counters for `meter` to `out`. */
void readings_series(struct readings *readings, const struct node_view *view, size_t replica,
                     enum meter meter, struct buf *out);

#endif
