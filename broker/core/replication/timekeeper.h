/* Feeds the log's clock with votes, and keeps steps of the log's time from counting as age.
 *
 * A step forward is age only if a majority of clocks agreed both before and after it, as when a
 * whole group was down. The leader logs any other step, and whether the clocks agree, with CLOCK
 * (broker/machine/state/clock_steps.h). Times are milliseconds. Loop thread only. */
#ifndef BROKER_CORE_REPLICATION_TIMEKEEPER_H
#define BROKER_CORE_REPLICATION_TIMEKEEPER_H

#include "broker/core/replication/log_clock.h"

struct broker;

/* Valid when zeroed. */
struct timekeeper {
    struct clock_mark applied; /* The state machine's clock after the last entry. */
    uint64_t unlogged_ms;      /* Steps that the state does not have yet. */
    bool proposed;             /* A CLOCK is under way. */
    uint64_t skew_since_ms;    /* Monotonic; 0: the own clock is fine. */
    bool skewed;               /* For long enough to tell the operator. */
};

/* Each tick. Returns whether the log's time has stepped forward. */
bool timekeeper_tick(struct broker *broker);
/* After each entry. */
void timekeeper_on_applied(struct broker *broker);
/* When the replica begins to lead, before it proposes anything. */
void timekeeper_on_leading(struct broker *broker);

/* How long ago the log's time was stamp_ms, without the steps that do not count as age. */
uint64_t timekeeper_age_ms(const struct broker *broker, uint64_t stamp_ms);

/* How far the own wall clock is ahead of the group's time; negative: behind. */
int64_t timekeeper_offset_ms(const struct broker *broker);
/* How far the log's time is ahead of the group's; 0 within the tolerance. */
uint64_t timekeeper_log_lead_ms(const struct broker *broker);

#endif
