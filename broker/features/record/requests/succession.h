/* Which lineage of a group the record believes, and how a recovered record catches up. Pure. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_SUCCESSION_H
#define BROKER_FEATURES_RECORD_REQUESTS_SUCCESSION_H

#include "broker/features/record/requests/sightings.h"

enum succession {
    SUCCESSION_SAME,      /* The recorded lineage, in which terms compare. */
    SUCCESSION_RECOVERED, /* An operator has recovered it since. */
    /* Another one, which runs on every node that had the recorded one. */
    SUCCESSION_REPLACED,
    SUCCESSION_RIVAL, /* Nothing that it says counts. */
};

struct lineage report_lineage(const struct group_report *report);
enum succession succession_of(const struct topology *topology, const struct topology_group *group,
                              const struct group_report *report);

/* Does a majority of the recorded lineage, without this node, have all of the group's data? */
bool succession_spares(const struct topology *topology, const struct sightings *sightings,
                       const struct topology_group *group, uint64_t node);

/* Takes the groups that a node's topology from before the record's recovery knows better. True if
 * there were any; the revision stays. */
bool succession_merge(struct topology *topology, const struct topology *former);

#endif
