/* Finds disks that will fill up before retention ends their growth. Each leader estimates the
 * growth of its topics, and this adds up the broker groups that share a disk. */
#ifndef ADMIN_FINDINGS_SERVERS_OF_GROWTH_H
#define ADMIN_FINDINGS_SERVERS_OF_GROWTH_H

#include "admin/cli.h"

#include <jansson.h>

/* `groups` is the result of groups_status(). Asks the leaders if a disk is half full, and blocks.
 */
void growth_findings(const struct cli *cli, const json_t *groups, json_t *findings);

#endif
