/* Collects the servers' observations about applications, and turns them into findings about the
 * applications' mistakes. */
#ifndef ADMIN_FINDINGS_APPLICATIONS_APPLICATION_H
#define ADMIN_FINDINGS_APPLICATIONS_APPLICATION_H

#include "admin/cli.h"

#include <jansson.h>

/* `groups` must be the groups_status() of all broker groups, or the totals are wrong. Asks only the
 * replicas that responded there, and does not report failed requests. */
void application_findings(const struct cli *cli, const json_t *groups, json_t *findings);

/* Returns a new report (observations.h) of a replica or a nameserver, whichever `code` asks; NULL
 * if it gives none. `lasting_ms` is as FIELD_LASTING, or -1 for the server's own. */
json_t *application_report(struct cli *cli, const char *address, int32_t code, int64_t lasting_ms);

#endif
