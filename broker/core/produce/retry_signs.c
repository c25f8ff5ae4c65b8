#include "broker/core/produce/retry_signs.h"

#include "broker/machine/recalls.h"

#include <stdlib.h>

enum { RUNS_MAX = 16384, BACK_TO_BACK_MS = 300 };

/* Positions. A calm leader needs one run, whatever the rate. */
struct ack_run {
    uint64_t first;
    uint64_t last;
};

void prompt_acks_add(struct prompt_acks *acks, uint64_t position, int64_t number)
{
    if (number < acks->next_number) {
        return;
    }
    if (acks->runs == NULL) {
        acks->runs = mem_alloc(RUNS_MAX * sizeof *acks->runs);
    }
    if (acks->count == 0 || number != acks->next_number) {
        acks->runs[acks->count++ % RUNS_MAX].first = position;
    }
    acks->runs[(acks->count - 1) % RUNS_MAX].last = position;
    acks->next_number = number + 1;
}

bool prompt_acks_have(const struct prompt_acks *acks, uint64_t position)
{
    uint64_t low = acks->count > RUNS_MAX ? acks->count - RUNS_MAX : 0;
    for (uint64_t high = acks->count; low < high;) {
        uint64_t middle = low + (high - low) / 2;
        const struct ack_run *run = &acks->runs[middle % RUNS_MAX];
        if (position < run->first) {
            high = middle;
        } else if (position > run->last) {
            low = middle + 1;
        } else {
            return true;
        }
    }
    return false;
}

void prompt_acks_close(struct prompt_acks *acks)
{
    free(acks->runs);
    *acks = (struct prompt_acks){0};
}

bool retry_signs_show_copy(const struct retry_signs *signs)
{
    uint64_t born_ms = (uint64_t)signs->born_ms;
    uint64_t recalled_ms = (uint64_t)signs->recalled_born_ms;
    uint64_t close_ms = signs->same_due_time ? TIMER_SLOT_MS : BACK_TO_BACK_MS;
    if (born_ms == recalled_ms) {
        return true; // Some clients stamp all attempts alike.
    }
    if (born_ms > recalled_ms) {
        return !signs->same_group && born_ms - recalled_ms <= close_ms;
    }
    if (signs->fired_ms != 0 && signs->fired_ms <= recalled_ms) {
        return false;
    }
    uint64_t earlier_ms = recalled_ms - born_ms;
    if (earlier_ms < signs->window_ms) {
        return true;
    }
    // A connection may break with the response in it. The client then retries at once.
    return signs->acknowledged ? !signs->same_connection && earlier_ms <= close_ms
                               : earlier_ms <= RETRY_BUDGET_MS;
}
