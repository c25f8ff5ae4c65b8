/* Builds the report of `raftmq migrate plan`, without changing either cluster.
 *
 * The folder admin/migrate supports moving from a source cluster to raftmq, either by copying its
 * messages with mirrors or by draining it. A survey (survey.h) reads each broker with ordinary
 * requests. The other modules judge the surveys, copy metadata, move writes and control the
 * mirrors. */
#ifndef ADMIN_MIGRATE_PLAN_H
#define ADMIN_MIGRATE_PLAN_H

#include "admin/migrate/sides.h"

struct plan_wishes {
    /* True to plan a copy of the source's messages, false to plan draining the source. */
    bool copies;
    bool wants_target;  /* Warn if no target cluster is found. */
    int64_t rate;       /* The copy's rate limit per broker in bytes per second, or 0 for none. */
    uint64_t sample_ms; /* How long to measure pulls from each source broker. */
};

/* Returns a new JSON object with brokers, topics, groups, users, targetGroups, estimate and
 * findings. It holds no secret. `source` is the client of the source's nameservers; `target` may be
 * empty. */
json_t *plan_make(struct cli *source, struct side *brokers, struct side *target,
                  const struct plan_wishes *wishes);

#endif
