/* Faults of a running replica that an operator should know of. Loop thread only. */
#ifndef BROKER_HOST_HEALTH_GROUP_FAULTS_H
#define BROKER_HOST_HEALTH_GROUP_FAULTS_H

#include "common/remoting/json_text.h"

struct group_host;

/* Whether the disk completes log syncs. Monotonic milliseconds. */
struct disk_watch {
    uint64_t sync_count; /* At the last tick. */
    uint64_t waited_ms;  /* For the sync under way. */
    uint64_t distrusted_until_ms;
    uint64_t slower_ms;    /* For how long it has been much slower than the others'. */
    bool slow;             /* For long enough to be sure. */
    uint64_t probe_due_ms; /* Of the next write that shows whether it still is. */
};

/* Valid when zeroed. */
struct fault_watch {
    struct disk_watch disk;
    uint64_t waiting_told_ms; /* Of the last log line about a voter that the replica waits for. */
};

/* When the replica opens. */
void group_faults_open(struct group_host *host);
/* Each tick: notice a disk that hangs or is slow, and log for whom the replica waits. */
void group_watch_faults(struct group_host *host, uint64_t now);
bool group_disk_hangs(const struct group_host *host);
/* As registrar_name_holder(). */
const char *group_name_holder(const struct group_host *host);
/* Add "fault", if there is one, and the repair counters to the status. */
void group_describe_faults(const struct group_host *host, struct json_writer *json);

#endif
