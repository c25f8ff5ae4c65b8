/* The free space on a group's disk. Loop thread only. */
#ifndef BROKER_HOST_HEALTH_GROUP_DISK_H
#define BROKER_HOST_HEALTH_GROUP_DISK_H

#include <stdbool.h>
#include <stdint.h>

struct group_host;

/* Valid when zeroed. Sizes are in bytes, as of the last measurement. */
struct disk_space {
    uint64_t measured_ms; /* Monotonic. */
    uint64_t available;
    uint64_t total;     /* 0 before the first measurement. */
    bool low;           /* Below diskReserveSize. */
    bool yields;        /* A trim on this node lacks space for its checkpoint. */
    bool log_full_told; /* Since the disk became full. */
};

/* Each tick: measure, and reject what the disk has no space for. */
void group_look_at_disk(struct group_host *host, uint64_t now);

#endif
