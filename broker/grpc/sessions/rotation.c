#include "broker/grpc/sessions/rotation.h"
#include "common/base/min_max.h"

enum {
    SECOND_MS = 1000,
    /* How often each queue gets its turn at least, so that its consumer is never idle for long. */
    LAPS_PER_SECOND = 4,
    /* One batch of a consumer. Senders with more in flight keep several leaders busy. */
    PASSES_MAX = 32,
};

static void count_message(struct rotation *rotation, uint64_t now_ms)
{
    uint64_t seconds = (now_ms - rotation->second_ms) / SECOND_MS;
    if (seconds > 0) {
        rotation->rate = seconds == 1 ? rotation->sent : 0;
        rotation->sent = 0;
        rotation->second_ms = now_ms;
    }
    rotation->sent++;
}

void rotation_advance(struct rotation *rotation, int32_t queue_id, int32_t of_group, int32_t total,
                      uint64_t now_ms)
{
    count_message(rotation, now_ms);
    rotation->next++;
    if (queue_id + 1 < of_group) {
        return;
    }
    if (++rotation->passes <
        u64_min(rotation->rate / LAPS_PER_SECOND / (uint64_t)total, PASSES_MAX)) {
        rotation->next -= (uint64_t)of_group;
    } else {
        rotation->passes = 0;
    }
}

void rotation_spread(struct rotation *rotation)
{
    rotation->rate = 0;
    rotation->sent = 0;
}
