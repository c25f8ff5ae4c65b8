/* Findings about how a broker group differs from its intent: the replica count and pinned leader
 * that the operator asked for. */
#ifndef ADMIN_FINDINGS_SERVERS_OF_INTENT_H
#define ADMIN_FINDINGS_SERVERS_OF_INTENT_H

#include "common/remoting/cluster/topology.h"

#include <jansson.h>

/* `group` is a result of group_status(). This function adds "intendedReplicas" and "pinnedLeader"
 * to it if the topology has them, and "missingReplicas" if the group also has a leader. If replicas
 * are missing, a healthy group becomes under-replicated. Appends to `findings` (finding.h).
 * Pure. */
void intent_findings(const struct topology *topology, json_t *group, json_t *findings);

/* Adds a finding if the metadata group's leader is pinned, which is the only intent that group
 * has. */
void intent_findings_of_metadata(const struct topology *topology, json_t *findings);

#endif
