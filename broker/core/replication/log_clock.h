/* The time that the log goes by, in milliseconds since the epoch.
 *
 * The group's time follows the vote of the clocks (clock_vote.h). It runs on the monotonic clock
 * while that vote is unknown, and while a step of it is still doubted. The log's time is the
 * group's, but never goes back: where the log is ahead, its time goes on half as fast until the
 * group's has caught up. Pure, loop thread only. */
#ifndef BROKER_CORE_REPLICATION_LOG_CLOCK_H
#define BROKER_CORE_REPLICATION_LOG_CLOCK_H

#include "broker/core/replication/clock_vote.h"
#include "common/base/clock.h"

/* A step is doubted for as long as it is large, but at most: */
enum {
    CLOCK_DOUBT_MS = 5000,
    CLOCK_DOUBT_ALONE_MS = 15 * 60 * 1000, /* where no other clock can confirm it. */
};

/* A reading of some time, and the monotonic clock at that moment. */
struct clock_mark {
    uint64_t time_ms;
    uint64_t monotonic_ms;
};

struct log_clock {
    const struct clock *clock;
    enum clock_standing standing;
    bool trusting;           /* The owner may set it, so that no step is doubted. */
    bool set;                /* A vote has been followed. */
    bool undisputed;         /* Also one that was no dispute. */
    bool on_wall;            /* The own wall clock is the group's time. */
    struct clock_mark group; /* The group's time. */
    struct clock_mark ahead; /* The log's time when it was last seen to be ahead of that. */
    struct clock_mark doubt; /* A step that is not followed yet; time 0: none. */
    uint64_t reached_ms;     /* As of the last vote. */
};

/* Borrows clock. The time is 0 until a vote or the log tells it. */
void log_clock_init(struct log_clock *log_clock, const struct clock *clock);

/* Take a fresh vote. Returns by how many milliseconds that stepped the log's time forward, or 0 for
 * a change within the tolerance. */
uint64_t log_clock_follow(struct log_clock *log_clock, struct clock_vote vote);

/* The state machine's clock stands at log_ms: call after each entry. */
void log_clock_saw(struct log_clock *log_clock, uint64_t log_ms);

uint64_t log_clock_now_ms(const struct log_clock *log_clock);
uint64_t log_clock_group_ms(const struct log_clock *log_clock);
/* The group's time, or the own clock's before the first vote: for advice, never for decisions. */
uint64_t log_clock_guess_ms(const struct log_clock *log_clock);

/* A time that has passed by the group's time and by a majority of the clocks; 0: none is known. */
uint64_t log_clock_passed_ms(const struct log_clock *log_clock);

/* What the log's time will be when the group's is group_ms. */
uint64_t log_clock_at_ms(const struct log_clock *log_clock, uint64_t group_ms);

#endif
