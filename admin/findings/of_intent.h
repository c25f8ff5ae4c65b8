/* The findings about the difference between a broker group and its intent. */
#ifndef ADMIN_FINDINGS_OF_INTENT_H
#define ADMIN_FINDINGS_OF_INTENT_H

#include "common/remoting/cluster/topology.h"

#include <jansson.h>

/* `group` is a result of group_status(). It gets "intendedReplicas" and "pinnedLeader" if the
 * topology has them, and with a leader "missingReplicas". If that is above 0, a healthy group
 * becomes under-replicated. Appends to `findings` (finding.h). Pure. */
void intent_findings(const struct topology *topology, json_t *group, json_t *findings);

/* The same for the metadata group, which has only a pin. */
void intent_findings_of_metadata(const struct topology *topology, json_t *findings);

#endif
