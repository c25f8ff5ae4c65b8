/* Finds out why a replica does not respond: its node is down, or is running but cannot be reached.
 * Pure. */
#ifndef ADMIN_FINDINGS_OF_NODES_H
#define ADMIN_FINDINGS_OF_NODES_H

#include "admin/findings/survey.h"

/* Returns true if a peer of this silent replica reported a link to it, and had just heard from
 * it. */
bool replica_is_heard(const struct sighting *silent);

void node_findings(const json_t *groups, json_t *findings);

#endif
