/* Decides whether a replica's data is "superseded": the node's topology shows that the group has
 * gone on without it (decision 0088). The topology may be behind, so a mere difference proves
 * nothing. Pure. */
#ifndef BROKER_HOST_RULES_SUPERSESSION_H
#define BROKER_HOST_RULES_SUPERSESSION_H

#include "common/remoting/cluster/topology.h"

struct replica_standing {
    uint64_t node;
    struct lineage lineage;
    bool voter;    /* The replica's own log names it as a voter. */
    bool sole;     /* The replica is the only member that its log knows. */
    bool outdated; /* A replica of a later epoch has connected to this one. */
    /* The replica has an entry from after the recorded time at which its node left the group. */
    bool outlived;
    bool estranged; /* The replica's log names none of the replicas in the topology. */
    /* The same topology data has caused a quarantine before, so the topology may be behind. */
    bool obeyed;
    uint64_t leader; /* The leader that the replica knows; 0 if none. */
};

bool replica_is_superseded(const struct replica_standing *replica,
                           const struct topology_group *recorded);

enum lineage_verdict {
    VERDICT_SOUND,
    /* The data is superseded, but may be a backup whose other members were emptied. The replica
     * accepts no change until an operator recovers the group from it, or a member with data
     * connects. */
    VERDICT_FENCED,
    VERDICT_SUPERSEDED,
};

enum lineage_verdict replica_verdict(const struct replica_standing *replica,
                                     const struct topology_group *recorded);

#endif
