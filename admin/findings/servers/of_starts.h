/* Findings about how nodes were started: their restarts, and what an upgrade has left behind.
 * `groups` is the result of groups_status(). Pure. */
#ifndef ADMIN_FINDINGS_SERVERS_OF_STARTS_H
#define ADMIN_FINDINGS_SERVERS_OF_STARTS_H

#include <jansson.h>

void start_findings(const json_t *groups, json_t *findings);

/* `version` is what the nameserver has reported, or "". */
void nameserver_version_findings(const char *address, const char *version, const json_t *groups,
                                 json_t *findings);

#endif
