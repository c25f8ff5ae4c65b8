#include "common/base/process/capacity.h"

#include "common/base/min_max.h"

enum {
    CONNECTION_SIZE = 10 * 1000,
    CONNECTIONS_LEAST = 10000,
    CONNECTIONS_MOST = 65536, /* A leader knows no more clients behind one follower. */
    HELD_PULL_SIZE = 1000,
    HELD_PULLS_LEAST = 100000,
    HELD_PULLS_MOST = 2000000,
};

uint32_t capacity_connections(uint64_t memory, uint64_t descriptors)
{
    uint64_t fitting = u64_min(memory / 4 / CONNECTION_SIZE, descriptors);
    return (uint32_t)u64_max(CONNECTIONS_LEAST, u64_min(fitting, CONNECTIONS_MOST));
}

uint32_t capacity_held_pulls(uint64_t memory)
{
    return (uint32_t)u64_max(HELD_PULLS_LEAST,
                             u64_min(memory / 4 / HELD_PULL_SIZE, HELD_PULLS_MOST));
}
