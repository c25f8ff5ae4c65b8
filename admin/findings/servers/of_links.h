/* Finds out why running nodes have no Raft link between them. Operators usually cannot reach the
 * Raft ports, so the evidence is each replica's report of its own connection attempts. Pure. */
#ifndef ADMIN_FINDINGS_SERVERS_OF_LINKS_H
#define ADMIN_FINDINGS_SERVERS_OF_LINKS_H

#include <jansson.h>

/* Adds one finding for each cause, however many links that cause breaks. */
void link_findings(const json_t *groups, json_t *findings);

#endif
