#include "broker/machine/consumers/offset_rule.h"

#include "common/base/min_max.h"

bool offset_undoes(const struct offset_reset *reset, int64_t offset)
{
    return offset < reset->to || (reset->from > reset->to && offset >= reset->from);
}

bool offset_agrees(const struct offset_state *state, int64_t offset)
{
    return state->held ? offset == state->offset : !offset_undoes(&state->reset, offset);
}

/* Consumers may still stand where the previous reset found them. Of those places, `from` is the
 * first beyond the target, so that a commit of any of them counts as undoing. */
static struct offset_reset next_reset(const struct offset_state *state, int64_t to, uint64_t index)
{
    const struct offset_reset *last = &state->reset;
    bool is_open = last->index != 0 && (last->followed_index == 0 || last->from > last->to);
    int64_t low = is_open ? i64_min(last->from, state->offset) : state->offset;
    int64_t high = is_open ? i64_max(last->from, state->offset) : state->offset;
    int64_t farthest = is_open ? i64_max(last->farthest, high) : high;
    high = high > to ? high : farthest;
    return (struct offset_reset){index, 0, low <= to && high > to ? high : low, to, farthest};
}

void offset_follow(struct offset_state *state, int64_t offset, uint64_t index)
{
    struct offset_reset *reset = &state->reset;
    state->offset = offset;
    state->held = false;
    if (reset->index != 0 && reset->followed_index == 0) {
        reset->followed_index = index;
    }
    if (reset->index != 0 && offset_undoes(reset, offset)) { // A replay's end, or a rewind.
        bool goes_on = offset > reset->to && offset < reset->farthest;
        reset->to = i64_min(reset->to, offset);
        reset->from = goes_on ? reset->farthest : reset->to;
    }
}

enum offset_verdict offset_rule(struct offset_state *state, const struct operation_commit *told,
                                uint64_t time_ms, uint64_t index)
{
    const struct offset_state before = *state;
    struct offset_reset *reset = &state->reset;
    int64_t offset = told->commit.offset;
    if (told->commit.reset) {
        *reset = index == 0 ? *reset : next_reset(state, i64_min(offset, state->end), index);
        state->offset = offset;
        state->held = true;
        return OFFSET_MOVED;
    }
    if (state->held ? offset != state->offset
                    : offset_undoes(reset, offset) && told->follows < reset->index) {
        return OFFSET_IGNORED;
    }
    // An offset beyond the end is from a queue that was deleted, and would skip new messages.
    bool is_valid = before.offset >= 0 && before.offset <= state->end;
    bool raises = offset <= state->end && (offset > before.offset || !is_valid);
    bool lowers = told->sets && !raises && offset < before.offset;
    if (lowers && time_ms > told->deadline_ms) {
        return OFFSET_LATE;
    }
    offset_follow(state, raises || lowers ? offset : before.offset,
                  told->follows == reset->index ? index : 0);
    if (lowers) {
        return OFFSET_MOVED;
    }
    if (before.held || (raises && !is_valid) || memcmp(reset, &before.reset, sizeof *reset) != 0) {
        return OFFSET_CHANGED;
    }
    return raises ? OFFSET_RAISED : OFFSET_KEPT;
}
