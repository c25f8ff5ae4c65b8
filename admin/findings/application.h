/* Collects the servers' observations about applications, and turns them into findings about the
 * applications' mistakes. */
#ifndef ADMIN_FINDINGS_APPLICATION_H
#define ADMIN_FINDINGS_APPLICATION_H

#include "admin/cli.h"

#include <jansson.h>

/* `groups` must be the groups_status() of all broker groups, or the totals are wrong. Asks only the
 * replicas that responded there, and does not report failed requests. */
void application_findings(const struct cli *cli, const json_t *groups, json_t *findings);

#endif
