/* Findings about the cluster record: the metadata group's health, absent nodes, running operations,
 * and broker groups that differ from the record. */
#ifndef ADMIN_FINDINGS_SERVERS_OF_RECORD_H
#define ADMIN_FINDINGS_SERVERS_OF_RECORD_H

#include "admin/cli.h"

#include <jansson.h>

/* `groups` is a result of groups_status(). Each group that is in a cluster record gets the member
 * "record": {state, metadataHealth} and, if the metadata group responded, {sync, pendingChanges,
 * rejectedChanges}. Each such group is also judged by intent_findings().
 *
 * Appends to `findings` (finding.h), but nothing for a cluster without a record. Returns true if a
 * metadata group lacks its leader or a voter. It prints no error if a request fails. */
bool record_findings(const struct cli *cli, json_t *groups, json_t *findings);

/* Runs only intent_findings(), for each group that is in a cluster record. It prints no error if a
 * request fails. */
void record_intent_findings(const struct cli *cli, json_t *groups, json_t *findings);

#endif
