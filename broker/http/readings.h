/* The latest figures that each group has published. Any thread. The lock is among readers only. */
#ifndef BROKER_HTTP_READINGS_H
#define BROKER_HTTP_READINGS_H

#include "broker/features/mirror/mirror.h"
#include "broker/grpc/stats.h"
#include "broker/host/group_feed.h"
#include "broker/host/node_view.h"

#include <pthread.h>

struct readings {
    const struct settings *settings;
    uint64_t started_ms; /* Wall clock. */
    struct node_board *board;
    struct gateway_stats gateway;
    struct mirror_stats mirrors;
    pthread_mutex_t lock;
};

void readings_init(struct readings *readings, const struct settings *settings,
                   struct node_board *board);
void readings_close(struct readings *readings);

/* The node's newest view; the caller releases it. */
struct node_view *readings_view(struct readings *readings);

/* Copy the sample of view->plan.replicas[replica]. A silent group is not ready and does not lead.
 */
void readings_sample(struct readings *readings, const struct node_view *view, size_t replica,
                     struct group_sample *out);

/* Append one of its packed tables. */
void readings_series(struct readings *readings, const struct node_view *view, size_t replica,
                     enum meter meter, struct buf *out);

#endif
