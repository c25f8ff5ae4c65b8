/* Divides a node's memory budget among the caches and write buffers of its broker groups. Sizes are
 * in bytes. Pure. */
#ifndef BROKER_CORE_CONFIG_MEMORY_BUDGET_H
#define BROKER_CORE_CONFIG_MEMORY_BUDGET_H

#include <stddef.h>
#include <stdint.h>

enum { MEMORY_SHARE_MIN = 6 * 1024 * 1024 };

/* The memory of one broker group. In addition, RocksDB has two write buffers, each twice the size
 * of store_cache, up to 16 MiB. */
struct memory_share {
    size_t log_cache;
    size_t paged_cache;
    size_t store_cache;
    size_t checkpoint;
};

/* Divides the budget among the broker groups. If `budget` is 0, it is derived from `available`, the
 * memory that the process may use (0 if unknown). */
struct memory_share memory_budget_share(uint64_t budget, uint64_t available, size_t groups);

/* Returns the memory for the buffers of client connections. If `budget` is 0, it is derived from
 * `available`. */
size_t memory_budget_connections(uint64_t budget, uint64_t available);

#endif
