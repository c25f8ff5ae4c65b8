/* Finds what applications get wrong. */
#ifndef ADMIN_FINDINGS_APPLICATION_H
#define ADMIN_FINDINGS_APPLICATION_H

#include "admin/cli.h"

#include <jansson.h>

/* `groups` is groups_status() of all broker groups; a part of them gives wrong totals. Asks only
 * replicas that responded there, and reports no failure. */
void application_findings(const struct cli *cli, const json_t *groups, json_t *findings);

#endif
