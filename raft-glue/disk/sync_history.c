#include "raft-glue/disk/sync_history.h"

#include <stddef.h>

enum { BYTES_PER_MS = 10 * 1000 }; /* The assumed write speed. Any usable disk is faster. */

static uint64_t under_way_ms(const struct sync_history *history, uint64_t now_ms)
{
    uint64_t since_ms = history->overdue_ms;
    return since_ms != 0 && now_ms > since_ms ? now_ms - since_ms : 0;
}

void sync_history_begin(struct sync_history *history, uint64_t bytes, uint64_t now_ms)
{
    history->overdue_ms = now_ms + bytes / BYTES_PER_MS;
}

void sync_history_end(struct sync_history *history, uint64_t now_ms)
{
    for (size_t i = SYNC_HISTORY_COUNT - 1; i > 0; i--) {
        history->took_ms[i] = history->took_ms[i - 1];
    }
    history->took_ms[0] = under_way_ms(history, now_ms);
    history->overdue_ms = 0;
}

struct sync_range sync_history_range(const struct sync_history *history, uint64_t now_ms)
{
    uint64_t oldest_ms = history->took_ms[SYNC_HISTORY_COUNT - 1];
    uint64_t running_ms = under_way_ms(history, now_ms);
    uint64_t first_ms = running_ms > oldest_ms ? running_ms : oldest_ms;
    struct sync_range range = {first_ms, first_ms};
    for (size_t i = 0; i < SYNC_HISTORY_COUNT - 1; i++) {
        uint64_t took_ms = history->took_ms[i];
        range.shortest_ms = took_ms < range.shortest_ms ? took_ms : range.shortest_ms;
        range.longest_ms = took_ms > range.longest_ms ? took_ms : range.longest_ms;
    }
    return range;
}
