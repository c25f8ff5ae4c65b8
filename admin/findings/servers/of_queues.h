/* Findings about queues that the routes hide from consumers or from producers. A stock client never
 * asks for such a queue, so no broker sees a request fail. Blocks the calling thread. */
#ifndef ADMIN_FINDINGS_SERVERS_OF_QUEUES_H
#define ADMIN_FINDINGS_SERVERS_OF_QUEUES_H

#include "admin/cli.h"

#include <jansson.h>

/* `groups` is the result of groups_status(), after record_findings(). Reads each leader's topics,
 * and its route at each nameserver. A request that fails gives no finding. */
void queue_findings(const struct cli *cli, const json_t *groups, json_t *findings);

#endif
