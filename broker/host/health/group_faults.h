/* Watches a running replica for faults that an operator should know of, such as a hung or slow
 * disk, and reports them in the log and the status. A replica with a faulty disk declines
 * leadership. Loop thread only. */
#ifndef BROKER_HOST_HEALTH_GROUP_FAULTS_H
#define BROKER_HOST_HEALTH_GROUP_FAULTS_H

#include "common/remoting/json_text.h"

struct group_host;

/* Tracks whether the disk completes the log's syncs, and how fast. Times are monotonic
 * milliseconds. */
struct disk_watch {
    uint64_t sync_count; /* The number of completed syncs at the last tick. */
    uint64_t waited_ms;  /* How long the current sync has been under way. */
    uint64_t distrusted_until_ms;
    uint64_t slower_ms; /* How long the disk has been much slower than the other members' disks. */
    bool slow; /* The disk has been slower than the others for long enough to count as slow. */
    /* Time of the next test write, which shows whether the disk is still slow. */
    uint64_t probe_due_ms;
};

/* Valid when zeroed. */
struct fault_watch {
    struct disk_watch disk;
    /* Time of the last log line about a voter that the replica waits for. */
    uint64_t waiting_told_ms;
};

/* Call when the replica opens. */
void group_faults_open(struct group_host *host);
/* Call on each tick. Detects a hung or slow disk, and logs which member the replica waits for, if
 * any. */
void group_watch_faults(struct group_host *host, uint64_t now);
bool group_disk_hangs(const struct group_host *host);
/* The address of another broker that is registered under this group's name, or NULL. See
 * registrar_name_holder(). */
const char *group_name_holder(const struct group_host *host);
/* Add "fault", if there is one, and the repair counters to the status. */
void group_describe_faults(const struct group_host *host, struct json_writer *json);

#endif
