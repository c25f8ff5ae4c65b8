/* Whether a node's topology shows that a replica's data is not the group's. The topology may be
 * behind, so a mere difference proves nothing. Pure. */
#ifndef BROKER_HOST_RULES_SUPERSESSION_H
#define BROKER_HOST_RULES_SUPERSESSION_H

#include "common/remoting/cluster/topology.h"

struct replica_standing {
    uint64_t node;
    struct lineage lineage;
    bool voter;      /* By its own log. */
    bool sole;       /* It is the only member that its log knows. */
    bool outdated;   /* As in struct replica_view. */
    bool outlived;   /* It has an entry from after its node's recorded departure. */
    bool estranged;  /* Its log names none of the recorded replicas. */
    bool obeyed;     /* This record has caused a quarantine before, so it may be behind. */
    uint64_t leader; /* 0: none. */
};

bool replica_is_superseded(const struct replica_standing *replica,
                           const struct topology_group *recorded);

enum lineage_verdict {
    VERDICT_SOUND,
    /* Superseded, but it may be a backup whose other members were emptied. It takes no change until
     * an operator recovers the group from it or a member with data calls. */
    VERDICT_FENCED,
    VERDICT_SUPERSEDED,
};

enum lineage_verdict replica_verdict(const struct replica_standing *replica,
                                     const struct topology_group *recorded);

#endif
