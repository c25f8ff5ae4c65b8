/* A new group's first log command sets its feature level, so that it never serves with the
 * guarantees of an older level. Until that command is applied, broker/core sees the leader as
 * elected but not yet serving. Loop thread only. */
#ifndef BROKER_HOST_MEMBERS_GROUP_FOUNDING_H
#define BROKER_HOST_MEMBERS_GROUP_FOUNDING_H

#include "raft-glue/replica_host.h"

struct group_host;

/* Valid when zeroed. */
struct group_founding {
    uint64_t since_ms; /* Monotonic time at which this replica first led the new group. */
    uint64_t term;     /* The term in which the log was last searched for `level`. */
    /* The feature level in the log's first command, while that is not applied yet; 0 if there is
     * none. */
    uint32_t level;
};

/* The replica's state as broker/core and operators see it: a new group's leader shows as only
 * elected until its feature level is applied. */
struct replica_state group_shown_state(const struct group_host *host, struct replica_state state);

/* Call at the end of each loop iteration. On a new group's leader, proposes the first feature
 * level, or begins to serve. */
void group_found(struct group_host *host);

/* Call when the proposal of the first feature level has ended without a result. */
void group_founding_dropped(struct group_host *host);

/* The feature level that members must support to receive this replica's log. */
uint32_t group_required_level(const struct group_host *host);

#endif
