/* What the wall clocks of a group's voters say together. Times are milliseconds since the epoch.
 * Pure. */
#ifndef BROKER_CORE_REPLICATION_CLOCK_VOTE_H
#define BROKER_CORE_REPLICATION_CLOCK_VOTE_H

#include "common/base/limits.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Clocks that differ by no more than this agree. */
enum { CLOCK_TOLERANCE_MS = LIMITS_PICK(2000, 1000) };

/* The other voters' clocks, as far as they are known. */
struct peer_clocks {
    size_t voters; /* Not counting this replica. */
    size_t mute;   /* Connected, but of a release that does not report its clock. */
    size_t count;
    uint64_t wall_ms[MEMBERS_MAX];
};

enum clock_standing {
    CLOCKS_UNKNOWN,  /* Too few voters have reported lately. */
    CLOCKS_ALONE,    /* There is nobody to compare with: the only voter, or the others are mute. */
    CLOCKS_DISPUTED, /* A majority has reported, but no majority agrees. */
    CLOCKS_AGREE,
};

struct clock_vote {
    enum clock_standing standing;
    /* The latest time that a majority of the clocks has reached, which one clock cannot raise. The
     * own clock if it is alone; 0 if unknown. */
    uint64_t reached_ms;
};

struct clock_vote clock_vote_count(uint64_t own_ms, const struct peer_clocks *peers);

static inline bool clocks_agree(uint64_t a_ms, uint64_t b_ms)
{
    return (a_ms > b_ms ? a_ms - b_ms : b_ms - a_ms) <= CLOCK_TOLERANCE_MS;
}

#endif
