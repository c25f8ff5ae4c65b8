/* Why nodes that run have no Raft link. Raft ports are usually closed to operators, so the evidence
 * is what each replica says of its own attempts. Pure. */
#ifndef ADMIN_FINDINGS_OF_LINKS_H
#define ADMIN_FINDINGS_OF_LINKS_H

#include <jansson.h>

/* One finding for each cause, however many links it breaks. */
void link_findings(const json_t *groups, json_t *findings);

#endif
