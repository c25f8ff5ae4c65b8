/* Which parts of a replica exist in each state of its life cycle (rules/group_states.h), and why it
 * may be in that state. This holds between two callbacks of its loop. Loop thread only. */
#ifndef BROKER_HOST_LIFE_CYCLE_INVARIANTS_H
#define BROKER_HOST_LIFE_CYCLE_INVARIANTS_H

#include "broker/host/group_internal.h"

/* In NOT_OPEN and STOPPED the loop also runs while the parts are opened, repaired or closed one by
 * one, so the broker and its state machine may not exist. */
static inline bool life_cycle_is_open(const struct group_host *host)
{
    return host->stopping != NOT_OPEN && host->stopping != STOPPED;
}

/* Returns the broken rule or NULL (common/base/invariant.h). */
const char *life_cycle_invariants(const struct group_host *host);

#endif
