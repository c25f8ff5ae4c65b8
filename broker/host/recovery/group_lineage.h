/* A running replica and its lineage: the leader gives the group its id, each replica notes that in
 * its directory, and one whose data is superseded closes or is fenced. Loop thread only. */
#ifndef BROKER_HOST_RECOVERY_GROUP_LINEAGE_H
#define BROKER_HOST_RECOVERY_GROUP_LINEAGE_H

#include "common/base/lineage.h"

#include <uv.h>

struct group_host;
struct replica_host_options;

struct group_lineage {
    uint64_t id;       /* 0: not known yet. */
    uint64_t stored;   /* In the directory; the pool's while `storing`. */
    uint64_t retry_ms; /* Monotonic: of the next proposal or write. */
    /* The recorded one that last caused a quarantine. If the resync brings the same data again, the
     * topology is behind, and another round would only fill the disk. */
    struct lineage obeyed;
    uint64_t end_ms; /* Log time of the last entry at the start, which may never be applied. */
    bool fenced;     /* VERDICT_FENCED, until the replica opens again. */
    bool proposing;
    bool storing;
    uv_work_t work;
};

/* After the store has opened: tells the replica's options what the data belongs to. Blocks. */
void group_lineage_open(struct group_host *host, struct replica_host_options *options);
/* After the replica has started, before the loop runs. Blocks. */
void group_lineage_note_end(struct group_host *host);
/* Both may escalate host->recovery. */
void group_lineage_check(struct group_host *host);
void group_lineage_tick(struct group_host *host, uint64_t now);

#endif
