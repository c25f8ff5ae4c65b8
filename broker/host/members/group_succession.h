/* Keeps leadership off sick members: feeds the rules of probation.h and successor.h with what the
 * replica sees, and logs their verdicts. Times are monotonic milliseconds. Loop thread only. */
#ifndef BROKER_HOST_MEMBERS_GROUP_SUCCESSION_H
#define BROKER_HOST_MEMBERS_GROUP_SUCCESSION_H

#include "broker/host/rules/successor.h"

struct group_host;

/* Valid when zeroed. It outlasts a resync. */
struct group_succession {
    struct probations probations;
    struct successor_tries tries;
    struct {
        enum { ATTEMPT_NONE, ATTEMPT_UNDER_WAY, ATTEMPT_FAILED } state;
        uint64_t target; /* 0: the replica chooses. */
        uint64_t began_ms;
        uint64_t term;
        void (*done)(void *context, enum status status);
        void *context;
    } attempt; /* The latest transfer. */
};

/* Call on each tick, before anything that hands leadership over. */
void group_succession_tick(struct group_host *host, uint64_t now);

/* Returns the member that should take over from this drained or unfit leader, or 0. */
uint64_t group_successor(const struct group_host *host);

/* Like replica_host_transfer(), but target 0 avoids doubtful members if it can, and a target that
 * does not take over relapses. */
void group_succession_transfer(struct group_host *host, uint64_t target_id,
                               void (*done)(void *context, enum status status), void *context);

#endif
