/* What the mirror engine publishes for metrics. Any thread, under `lock`. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_STATS_H
#define BROKER_FEATURES_MIRROR_ENGINE_STATS_H

#include "common/base/limits.h"
#include "common/base/name.h"

#include <pthread.h>

/* Of a group that this node leads and that has a mirror. */
struct mirror_figures {
    struct name group;
    const char *phase; /* Static. */
    uint64_t lag_messages;
    uint64_t lag_ms;
    uint64_t stalled;
    uint64_t problems;
    uint64_t messages; /* These three are the log's totals, or those of a standby's copy. */
    uint64_t bytes;
    uint64_t gap_messages;
};

struct mirror_stats {
    pthread_mutex_t lock;
    size_t count;
    struct mirror_figures groups[GROUPS_PER_NODE_MAX];
};

#endif
