/* Findings about a data directory that takes no new files, though its disk is neither full nor
 * broken. Pure. */
#ifndef ADMIN_FINDINGS_SERVERS_OF_STORAGE_H
#define ADMIN_FINDINGS_SERVERS_OF_STORAGE_H

#include "admin/findings/base/survey.h"

/* `facts` is a replica's status or its node's measurements, and may be NULL. Returns true if they
 * show such a fault. */
bool storage_judge(json_t *findings, const struct sighting *at, const json_t *facts);

/* `groups` is the result of groups_status(). */
void storage_findings(const json_t *groups, json_t *findings);

#endif
