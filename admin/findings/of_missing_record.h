/* Why a cluster that should have a record has none, as its nodes tell it. Pure. */
#ifndef ADMIN_FINDINGS_OF_MISSING_RECORD_H
#define ADMIN_FINDINGS_OF_MISSING_RECORD_H

#include <jansson.h>
#include <stdbool.h>

/* Adds findings for the groups of groups_status(). True if the cluster is degraded: not during an
 * upgrade, and not if it has left its ports to another broker. */
bool missing_record_findings(const json_t *groups, json_t *findings);

#endif
