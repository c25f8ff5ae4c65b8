/* Sets the log's time from the voters' clocks, and keeps jumps of that time from making messages
 * and transactions look older.
 *
 * A jump (step) forward counts as age only if a majority of clocks agreed both before and after it,
 * as when a whole broker group was down. The leader logs any other step, and whether the clocks
 * agree, with CLOCK (broker/machine/state/clock_steps.h). Times are milliseconds. Loop thread
 * only. */
#ifndef BROKER_CORE_REPLICATION_TIMEKEEPER_H
#define BROKER_CORE_REPLICATION_TIMEKEEPER_H

#include "broker/core/replication/log_clock.h"

struct broker;

/* A zeroed struct is valid. */
struct timekeeper {
    struct clock_mark applied; /* The state machine's clock after the last entry. */
    /* The sum of the forward jumps of the log's time that are not logged yet. */
    uint64_t unlogged_ms;
    bool proposed; /* A CLOCK operation has been proposed, and has no result yet. */
    /* The monotonic time since which this node's clock has disagreed with the group's; or 0. */
    uint64_t skew_since_ms;
    bool skewed; /* The clock skew has lasted long enough to be reported to the operator. */
};

/* Call this on each tick. Returns whether the log's time has jumped forward. */
bool timekeeper_tick(struct broker *broker);
/* Call this after each applied entry. */
void timekeeper_on_applied(struct broker *broker);
/* Call this when the replica becomes leader, before it proposes anything. */
void timekeeper_on_leading(struct broker *broker);

/* Returns the time that has passed since the log's time was stamp_ms, without the clock jumps that
 * do not count as age. */
uint64_t timekeeper_age_ms(const struct broker *broker, uint64_t stamp_ms);

/* How far this node's wall clock is ahead of the voters' majority time; negative if it is
 * behind. */
int64_t timekeeper_offset_ms(const struct broker *broker);
/* How far the log's time is ahead of the voters' majority time; 0 if within CLOCK_TOLERANCE_MS. */
uint64_t timekeeper_log_lead_ms(const struct broker *broker);

#endif
