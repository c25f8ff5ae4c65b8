/* The findings about the cluster record. */
#ifndef ADMIN_FINDINGS_OF_RECORD_H
#define ADMIN_FINDINGS_OF_RECORD_H

#include "admin/cli.h"

#include <jansson.h>

/* `groups` is a result of groups_status(). Each one that a record has gets the member "record":
 * {state, metadataHealth} and, if the metadata group responded, {sync, pendingChanges,
 * rejectedChanges}. It is also judged by intent_findings().
 *
 * Appends to `findings` (finding.h); nothing for a cluster without a record. True if a metadata
 * group lacks its leader or a voter. Reports no failure. */
bool record_findings(const struct cli *cli, json_t *groups, json_t *findings);

/* Only intent_findings(), for each group that a record has. Reports no failure. */
void record_intent_findings(const struct cli *cli, json_t *groups, json_t *findings);

#endif
