/* What a replica does when its disk is over diskSpaceCleanForciblyRatio, before any message is
 * deleted for it: it deletes quarantined files, tells the other members, and leaves leadership to
 * one that has space. Loop thread only. */
#ifndef BROKER_HOST_HEALTH_DISK_PRESSURE_H
#define BROKER_HOST_HEALTH_DISK_PRESSURE_H

#include "raft-glue/replica_host.h"

struct group_host;

/* Valid when zeroed. */
struct disk_pressure {
    enum {
        PRESSURE_NONE,
        PRESSURE_PURGING,   /* Another thread deletes quarantined files. */
        PRESSURE_SETTLING,  /* Until the disk has been measured again. */
        PRESSURE_CONFIRMED, /* The node has no quarantined files, and still too little space. */
    } state;
    bool over_ratio;
    bool declines;           /* Leadership, because another member has space. */
    bool group_full;         /* Early deletion is justified. */
    uint64_t since_ms;       /* Of over_ratio. Monotonic. */
    uint64_t space_until_ms; /* Another voter counts as having space until then. Monotonic. */
    uint64_t due_ms;
    bool may_purge;    /* For the work, */
    struct buf groups; /* as are the names of the node's groups, each with its NUL, */
    bool quarantined;  /* and its result: some group of the node had such files. */
    uv_work_t work;
};

/* Each tick, after the disk was measured. */
void disk_pressure_tick(struct group_host *host, uint64_t now);

#endif
