/* Decides whether a replica's disk is so much slower than the others that it would slow its group
 * down. Pure. */
#ifndef BROKER_HOST_RULES_SLOW_DISK_H
#define BROKER_HOST_RULES_SLOW_DISK_H

#include "raft-glue/replica_host.h"

/* True if each of the replica's last syncs took at least slow_ms, and several times as long as the
 * last syncs of enough other voters to form a majority. Disks that are equally slow, and members
 * that do not report, never make it true. */
bool disk_slower_than_majority(const struct replica_view *view, uint64_t slow_ms);

#endif
