#include "broker/core/replication/log_clock.h"

enum { CATCH_UP_DIVISOR = 2 };

static uint64_t lower(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static struct clock_mark mark_now(const struct log_clock *log_clock, uint64_t time_ms)
{
    return (struct clock_mark){time_ms, clock_monotonic_ms(log_clock->clock)};
}

static uint64_t since_ms(const struct log_clock *log_clock, struct clock_mark mark)
{
    return clock_monotonic_ms(log_clock->clock) - mark.monotonic_ms;
}

void log_clock_init(struct log_clock *log_clock, const struct clock *clock)
{
    *log_clock = (struct log_clock){.clock = clock};
    log_clock->group = log_clock->ahead = mark_now(log_clock, 0);
}

uint64_t log_clock_group_ms(const struct log_clock *log_clock)
{
    uint64_t elapsed_ms = since_ms(log_clock, log_clock->group);
    uint64_t steady_ms = log_clock->group.time_ms + elapsed_ms;
    uint64_t wall_ms = clock_wall_ms(log_clock->clock);
    // A clock that was a little ahead at the last vote must not get the tolerance a second time.
    bool trusted = log_clock->on_wall && clocks_agree(wall_ms, steady_ms) &&
                   clocks_agree(wall_ms, log_clock->reached_ms + elapsed_ms);
    return trusted ? wall_ms : steady_ms;
}

uint64_t log_clock_guess_ms(const struct log_clock *log_clock)
{
    return log_clock->set ? log_clock_group_ms(log_clock) : clock_wall_ms(log_clock->clock);
}

static uint64_t slowed_ms(const struct log_clock *log_clock)
{
    return log_clock->ahead.time_ms + since_ms(log_clock, log_clock->ahead) / CATCH_UP_DIVISOR;
}

uint64_t log_clock_now_ms(const struct log_clock *log_clock)
{
    uint64_t group_ms = log_clock_group_ms(log_clock);
    uint64_t log_ms = slowed_ms(log_clock);
    return group_ms > log_ms ? group_ms : log_ms;
}

/* Has the vote kept to this step for long enough? */
static bool outlasts_doubt(struct log_clock *log_clock, uint64_t from_ms, uint64_t to_ms)
{
    struct clock_mark *doubt = &log_clock->doubt;
    if (doubt->time_ms == 0 || !clocks_agree(doubt->time_ms + since_ms(log_clock, *doubt), to_ms)) {
        *doubt = mark_now(log_clock, to_ms);
    }
    uint64_t size_ms = to_ms > from_ms ? to_ms - from_ms : from_ms - to_ms;
    uint64_t most_ms = log_clock->standing == CLOCKS_ALONE ? CLOCK_DOUBT_ALONE_MS : CLOCK_DOUBT_MS;
    return since_ms(log_clock, *doubt) >= lower(size_ms, most_ms);
}

uint64_t log_clock_follow(struct log_clock *log_clock, struct clock_vote vote)
{
    uint64_t before_ms = log_clock_now_ms(log_clock);
    uint64_t group_ms = log_clock_group_ms(log_clock);
    uint64_t wall_ms = clock_wall_ms(log_clock->clock);
    // Reports arrive late, so the own clock is the more exact one if it is only a little ahead.
    bool own = wall_ms >= vote.reached_ms && clocks_agree(wall_ms, vote.reached_ms);
    uint64_t target_ms = own ? wall_ms : vote.reached_ms;
    log_clock->standing = vote.standing;
    log_clock->reached_ms = vote.reached_ms;
    log_clock->on_wall = false;
    // In a dispute the vote may be that of the one wrong clock: it is only a lower bound.
    if (vote.standing == CLOCKS_UNKNOWN ||
        (vote.standing == CLOCKS_DISPUTED && target_ms < group_ms)) {
        log_clock->doubt.time_ms = 0;
        return 0;
    }
    // Nor is the first agreement a step: doubt would hold the log's time back, and age its entries.
    bool first = !log_clock->set ||
                 (vote.standing == CLOCKS_AGREE && !log_clock->undisputed && target_ms > group_ms);
    if (!first && !log_clock->trusting && !clocks_agree(group_ms, target_ms) &&
        !outlasts_doubt(log_clock, group_ms, target_ms)) {
        return 0;
    }
    log_clock->set = true;
    log_clock->undisputed |= vote.standing != CLOCKS_DISPUTED;
    log_clock->on_wall = own;
    log_clock->doubt.time_ms = 0;
    log_clock->group = mark_now(log_clock, target_ms);
    return target_ms > before_ms + CLOCK_TOLERANCE_MS ? target_ms - before_ms : 0;
}

void log_clock_saw(struct log_clock *log_clock, uint64_t log_ms)
{
    // The leader's own entries, stamped with slowed time, must not make it any slower.
    if (log_ms > slowed_ms(log_clock)) {
        log_clock->ahead = mark_now(log_clock, log_ms);
    }
    // Without agreement the log is the best witness, and its time goes on at full speed.
    bool witness = log_clock->standing == CLOCKS_UNKNOWN || log_clock->standing == CLOCKS_DISPUTED;
    if (witness && log_ms > log_clock_group_ms(log_clock)) {
        log_clock->group = mark_now(log_clock, log_ms);
        log_clock->on_wall = false;
    }
}

uint64_t log_clock_passed_ms(const struct log_clock *log_clock)
{
    return lower(log_clock->reached_ms, log_clock_group_ms(log_clock));
}

uint64_t log_clock_at_ms(const struct log_clock *log_clock, uint64_t group_ms)
{
    uint64_t now_ms = log_clock_group_ms(log_clock);
    uint64_t log_ms = slowed_ms(log_clock);
    if (log_ms <= now_ms + CLOCK_TOLERANCE_MS || group_ms <= now_ms) {
        return group_ms;
    }
    log_ms += (group_ms - now_ms) / CATCH_UP_DIVISOR;
    return log_ms > group_ms ? log_ms : group_ms;
}
