/* Can the group do without one of its members for a while? A rule over what a replica knows. Pure.
 */
#ifndef BROKER_HOST_RULES_GROUP_SPARE_H
#define BROKER_HOST_RULES_GROUP_SPARE_H

#include "raft-glue/replica_host.h"

/* On the leader: are all voters but `id` connected, heard of lately, and caught up, and at least
 * two? Else what was acknowledged meanwhile would be on fewer disks than a majority's, and nothing
 * more could be. */
bool group_can_spare(const struct replica_view *view, uint64_t id, uint32_t election_timeout_ms);

#endif
