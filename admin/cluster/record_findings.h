/* What `cluster status` and `doctor` say about the cluster record. */
#ifndef ADMIN_CLUSTER_RECORD_FINDINGS_H
#define ADMIN_CLUSTER_RECORD_FINDINGS_H

#include "admin/cli.h"

#include <jansson.h>

/* `groups` is a result of groups_status(). Each one that a record has gets the member "record":
 * {state, metadataHealth} and, if the metadata group responded, {sync, pendingChanges,
 * rejectedChanges}.
 *
 * Appends to `findings` (findings.h); nothing for a cluster without a record. Those that need no
 * attention have the check "record". True if a metadata group lacks its leader or a voter. Reports
 * no failure. */
bool record_findings(const struct cli *cli, json_t *groups, json_t *findings);

#endif
