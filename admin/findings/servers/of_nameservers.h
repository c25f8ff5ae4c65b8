/* Asks each nameserver for its broker groups, and adds findings about nameservers that are down or
 * lack routes. It prints no error if a request fails. */
#ifndef ADMIN_FINDINGS_SERVERS_OF_NAMESERVERS_H
#define ADMIN_FINDINGS_SERVERS_OF_NAMESERVERS_H

#include "admin/cli.h"

#include <jansson.h>

/* Call groups_check_routes() on `groups` first. Returns a new array with the addresses of the nodes
 * that have called a nameserver lately, whether or not they are registered. */
json_t *nameserver_findings(const struct cli *cli, const json_t *groups, json_t *findings);

#endif
