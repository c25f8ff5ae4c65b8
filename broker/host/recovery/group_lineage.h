/* Tracks a running replica's lineage: the id and epoch that tell its group from others of the same
 * name (decision 0088). The leader gives the group its id, and each replica notes that in its
 * directory. A replica whose data the group has left behind closes, or is fenced off from clients
 * and peers. Loop thread only. */
#ifndef BROKER_HOST_RECOVERY_GROUP_LINEAGE_H
#define BROKER_HOST_RECOVERY_GROUP_LINEAGE_H

#include "common/base/cluster/lineage.h"

#include <uv.h>

struct group_host;
struct replica_host_options;

struct group_lineage {
    uint64_t id; /* The group's id; 0 if not known yet. */
    /* The id that is written in the directory. Belongs to the pool's thread while `storing`. */
    uint64_t stored;
    uint64_t retry_ms; /* Monotonic time of the next attempt to propose or store the id. */
    /* The topology's id and epoch for this group when they last caused a quarantine. They cause no
     * second one: if the resync brings the same data again, the topology is behind, and another
     * round would only fill the disk. */
    struct lineage obeyed;
    /* The time of the log's last entry when the replica started. That entry may never be
     * applied. */
    uint64_t end_ms;
    bool fenced; /* The replica rejects writes and peers (VERDICT_FENCED) until it opens again. */
    bool proposing;
    bool storing;
    uv_work_t work;
};

/* Reads the group's id and term from the store and the directory into the replica's options. Call
 * after the store has opened. Blocks. */
void group_lineage_open(struct group_host *host, struct replica_host_options *options);
/* Notes the time of the log's last entry. Call after the replica has started, before the loop runs.
 * Blocks. */
void group_lineage_note_end(struct group_host *host);
/* Both functions check whether the group has left this replica's data behind, and may escalate
 * host->recovery. The tick also proposes and stores the group's id. */
void group_lineage_check(struct group_host *host);
void group_lineage_tick(struct group_host *host, uint64_t now);

#endif
