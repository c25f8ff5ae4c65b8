#include "broker/core/produce/retry_signs.h"

#include "broker/machine/recalls.h"

#include <stdlib.h>

enum {
    RUNS_MAX = 16384,
    BREAKS_MAX = 4096,
    BACK_TO_BACK_MS = 300,
    TIMEOUT_MIN_MS = 2500, /* No stock client gives up on a response sooner. */
};

/* Positions. A calm leader needs one run, whatever the rate. */
struct ack_run {
    uint64_t first;
    uint64_t last;
};

struct ack_break {
    struct host host;
    uint64_t stored_ms;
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

void prompt_acks_break(struct prompt_acks *acks, struct host host, uint64_t stored_ms)
{
    if (acks->breaks == NULL) {
        acks->breaks = mem_alloc(BREAKS_MAX * sizeof *acks->breaks);
    }
    acks->breaks[acks->break_count++ % BREAKS_MAX] = (struct ack_break){host, stored_ms};
}

static bool may_have_broken(const struct prompt_acks *acks, struct host host, uint64_t stored_ms)
{
    uint64_t first = acks->break_count > BREAKS_MAX ? acks->break_count - BREAKS_MAX : 0;
    for (uint64_t i = first; i < acks->break_count; i++) {
        const struct ack_break *closed = &acks->breaks[i % BREAKS_MAX];
        if (host_equals(closed->host, host) && closed->stored_ms - stored_ms <= PROMPT_ACK_MS) {
            return true;
        }
    }
    return first > 0 && stored_ms <= acks->breaks[first % BREAKS_MAX].stored_ms + PROMPT_ACK_MS;
}

bool prompt_acks_have(const struct prompt_acks *acks, uint64_t position, struct host host,
                      uint64_t stored_ms)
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
            return !may_have_broken(acks, host, stored_ms);
        }
    }
    return false;
}

void prompt_acks_close(struct prompt_acks *acks)
{
    free(acks->runs);
    free(acks->breaks);
    *acks = (struct prompt_acks){0};
}

enum likeness retry_signs_judge(const struct retry_signs *signs)
{
    uint64_t born_ms = (uint64_t)signs->born_ms;
    uint64_t recalled_ms = (uint64_t)signs->recalled_born_ms;
    if (born_ms == recalled_ms) {
        return LIKENESS_COPY; // Some clients stamp all attempts alike.
    }
    if (born_ms > recalled_ms) {
        uint64_t close_ms = signs->same_due_time ? TIMER_SLOT_MS : BACK_TO_BACK_MS;
        bool copy = !signs->same_group && !signs->acknowledged && born_ms - recalled_ms <= close_ms;
        return copy ? LIKENESS_COPY : LIKENESS_OTHER;
    }
    if (signs->fired_ms != 0 && signs->fired_ms <= recalled_ms) {
        return LIKENESS_OTHER;
    }
    uint64_t earlier_ms = recalled_ms - born_ms;
    if (earlier_ms < signs->window_ms) {
        return LIKENESS_COPY;
    }
    if (earlier_ms > RETRY_BUDGET_MS) {
        return LIKENESS_OTHER;
    }
    if (signs->acknowledged && signs->held_ms < PROMPT_ACK_MS) {
        return earlier_ms < TIMEOUT_MIN_MS ? LIKENESS_OTHER : LIKENESS_EITHER;
    }
    // Apache, too, recalls all timers that share a key and a slot.
    bool one_slot = signs->same_due_time || earlier_ms <= TIMER_SLOT_MS;
    return one_slot || signs->held_ms >= TIMEOUT_MIN_MS ? LIKENESS_COPY : LIKENESS_EITHER;
}
