/* The default bounds of a server, which follow its host. Connections and held pulls may each take a
 * quarter of the memory. `memory` is in bytes, and 0 if unknown. Any thread. */
#ifndef COMMON_BASE_PROCESS_CAPACITY_H
#define COMMON_BASE_PROCESS_CAPACITY_H

#include <stdint.h>

/* Pure. `memory` is the part of one broker group, or all of a nameserver's. */
uint32_t capacity_connections(uint64_t memory, uint64_t descriptors);
uint32_t capacity_held_pulls(uint64_t memory);

#endif
