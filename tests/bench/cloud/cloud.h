/* Gives servers on one machine the disks and the distances of a cloud with several zones.
 * __init__.py preloads library.c into the servers, and starts proxy.c. */
#ifndef TESTS_BENCH_CLOUD_CLOUD_H
#define TESTS_BENCH_CLOUD_CLOUD_H

#include <stdint.h>
#include <time.h>

enum {
    CLOUD_SYNC_NS = 1300 * 1000, /* Added to each sync. */
    CLOUD_ONE_WAY_NS = 500 * 1000,
    CLOUD_OPERATIONS_PER_SECOND = 3000, /* Of one process. */
    /* A connection to port N of 127.0.0.1 goes to this port of the address CLOUD_NETWORK + N. */
    CLOUD_PROXY_PORT = 7,
    CLOUD_NETWORK = 0x7F010000,
    NS_PER_SECOND = 1000 * 1000 * 1000,
};

static inline int64_t cloud_now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * NS_PER_SECOND + now.tv_nsec;
}

static inline struct timespec cloud_time(int64_t ns)
{
    return (struct timespec){.tv_sec = ns / NS_PER_SECOND, .tv_nsec = ns % NS_PER_SECOND};
}

#endif
