/* Asks each nameserver, and judges what it lists. Reports no failure. */
#ifndef ADMIN_FINDINGS_OF_NAMESERVERS_H
#define ADMIN_FINDINGS_OF_NAMESERVERS_H

#include "admin/cli.h"

#include <jansson.h>

/* `groups` has been through groups_check_routes(). Returns a new array with the addresses of the
 * nodes that have called a nameserver lately, whether or not they are registered. */
json_t *nameserver_findings(const struct cli *cli, const json_t *groups, json_t *findings);

#endif
