/* Who holds each floating address, by the replicas' reports, and what is wrong with that. `groups`
 * is the result of groups_status(). Pure. */
#ifndef ADMIN_FINDINGS_SERVERS_OF_FLOATING_H
#define ADMIN_FINDINGS_SERVERS_OF_FLOATING_H

#include <jansson.h>

/* Returns a new array of {group, address, node, host, state}: one for each holder of this broker
 * group's address, or one with the state "unheld". It is empty if the group has no address. */
json_t *floating_holders(const json_t *groups, const json_t *group);

void floating_findings(const json_t *groups, json_t *findings);

#endif
