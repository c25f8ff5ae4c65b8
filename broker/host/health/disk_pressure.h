/* What a replica does when its disk is over diskSpaceCleanForciblyRatio, before any message is
 * deleted to free space: it deletes replaced files, tells the other members, and leaves
 * leadership to a member that has space. Loop thread only. */
#ifndef BROKER_HOST_HEALTH_DISK_PRESSURE_H
#define BROKER_HOST_HEALTH_DISK_PRESSURE_H

#include "raft-glue/replica_host.h"

struct group_host;

/* Valid when zeroed. */
struct disk_pressure {
    enum {
        PRESSURE_NONE,
        PRESSURE_PURGING,   /* Another thread is deleting replaced files. */
        PRESSURE_SETTLING,  /* Waiting for the next measurement of the disk. */
        PRESSURE_CONFIRMED, /* The node has no replaced files, and still too little space. */
    } state;
    bool over_ratio;
    bool declines; /* This replica declines leadership, because another member has space. */
    /* A majority of the voters lacks space and none has any, so messages may be deleted early. */
    bool group_full;
    uint64_t since_ms; /* Monotonic time at which `over_ratio` became true. */
    /* Monotonic time until which another voter is assumed to have space, even if disconnected. */
    uint64_t space_until_ms;
    uint64_t due_ms;
    bool may_purge; /* Input of the purge job: it may delete this group's replaced files. */
    /* Input of the purge job: the names of the node's groups, each followed by NUL. */
    struct buf groups;
    bool had_files; /* Result of the purge job: some group of the node had replaced files. */
    uv_work_t work;
};

/* Call on each tick, after the disk was measured. */
void disk_pressure_tick(struct group_host *host, uint64_t now);

#endif
