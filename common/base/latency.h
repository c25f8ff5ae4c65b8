/* A histogram of durations. Its buckets are fixed, so that histograms of different nodes can be
 * added. A zeroed one is empty. Not thread-safe. */
#ifndef COMMON_BASE_LATENCY_H
#define COMMON_BASE_LATENCY_H

#include <stddef.h>
#include <stdint.h>

enum { LATENCY_BOUNDS = 15 };

struct latency {
    uint64_t counts[LATENCY_BOUNDS + 1]; /* Not cumulative. The last bucket has no upper bound. */
    uint64_t sum_us;
};

/* The inclusive upper bound of a bucket below LATENCY_BOUNDS. */
static inline uint32_t latency_bound_us(size_t bucket)
{
    static const uint32_t bounds[LATENCY_BOUNDS] = {100,    250,    500,     1000,    2500,
                                                    5000,   10000,  25000,   50000,   100000,
                                                    250000, 500000, 1000000, 2500000, 10000000};
    return bounds[bucket];
}

static inline void latency_add(struct latency *latency, uint64_t duration_ns)
{
    uint64_t us = duration_ns / 1000;
    size_t bucket = 0;
    while (bucket < LATENCY_BOUNDS && us > latency_bound_us(bucket)) {
        bucket++;
    }
    latency->counts[bucket]++;
    latency->sum_us += us;
}

#endif
