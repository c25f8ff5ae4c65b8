/* What the mirror engine publishes for metrics. Any thread, under `lock`. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_STATS_H
#define BROKER_FEATURES_MIRROR_ENGINE_STATS_H

#include "common/base/limits.h"
#include "common/base/name.h"

#include <pthread.h>

/* The metrics of one mirror, in a broker group that this node leads. */
struct mirror_figures {
    struct name group;
    const char *phase; /* A static string. */
    uint64_t lag_messages;
    uint64_t lag_ms;
    uint64_t stalled;
    uint64_t problems;
    /* The last three members are totals from the group's log, or from a standby's copy of the
     * source's log. */
    uint64_t messages;
    uint64_t bytes;
    uint64_t gap_messages;
};

struct mirror_stats {
    pthread_mutex_t lock;
    size_t count;
    struct mirror_figures groups[GROUPS_PER_NODE_MAX];
};

#endif
