/* Finds out why a replica does not respond: its node is down, or is running but cannot be reached.
 * Pure. */
#ifndef ADMIN_FINDINGS_SERVERS_OF_NODES_H
#define ADMIN_FINDINGS_SERVERS_OF_NODES_H

#include "admin/findings/base/survey.h"

/* Returns true if a peer of this silent replica reported a link to it, and had just heard from
 * it. Their word does not count once its row says that it has "returned". */
bool replica_is_heard(const struct sighting *silent);

/* Returns true if a replica that its peers hear did not take, or closed, this machine's connection.
 */
bool replica_may_be_restarting(const struct sighting *silent);

void node_findings(const json_t *groups, json_t *findings);

#endif
