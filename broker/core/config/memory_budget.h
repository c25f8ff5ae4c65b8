/* Divides a node's memory budget among the caches and write buffers of its groups. Bytes. Pure. */
#ifndef BROKER_CORE_CONFIG_MEMORY_BUDGET_H
#define BROKER_CORE_CONFIG_MEMORY_BUDGET_H

#include <stddef.h>
#include <stdint.h>

enum { MEMORY_SHARE_MIN = 6 * 1024 * 1024 };

/* Of one group. RocksDB's two write buffers are each twice its cache, up to 16 MiB. */
struct memory_share {
    size_t log_cache;
    size_t paged_cache;
    size_t store_cache;
    size_t checkpoint;
};

/* A budget of 0 is derived from `available`, the memory that the process may use (0: unknown). */
struct memory_share memory_budget_share(uint64_t budget, uint64_t available, size_t groups);

/* For the buffers of client connections. A budget of 0 is derived in the same way. */
size_t memory_budget_connections(uint64_t budget, uint64_t available);

#endif
