#include "broker/host/rules/supersession.h"

/* Whether the replica's log has forked from the group's: it lacks the membership change that
 * removed its node, yet has gone on. */
static bool has_forked(const struct replica_standing *replica,
                       const struct topology_group *recorded)
{
    struct lineage own = replica->lineage;
    bool led = replica->leader != 0 && !node_set_has(&recorded->replicas, replica->leader);
    if (!replica->voter || node_set_has(&recorded->replicas, replica->node) ||
        own.epoch != recorded->lineage.epoch) {
        return false;
    }
    // A fork that has changed its own membership may have the higher change index, so that case
    // needs stronger evidence.
    return own.change < recorded->lineage.change
               ? led || replica->outlived
               : replica->outlived && replica->estranged && !replica->obeyed;
}

bool replica_is_superseded(const struct replica_standing *replica,
                           const struct topology_group *recorded)
{
    struct lineage own = replica->lineage;
    struct lineage known = recorded->lineage;
    bool listed = node_set_has(&recorded->replicas, replica->node);
    bool related = !lineage_ids_differ(own.id, known.id);
    if (related && has_forked(replica, recorded)) {
        return true;
    }
    if (replica->obeyed || node_set_count(&recorded->replicas) == (listed ? 1 : 0) ||
        own.epoch > (related ? known.epoch : lineage_since(known))) {
        return false;
    }
    if (!related) {
        // The ids may differ because of a recovery: one from a replica that had not seen the id
        // gives the group a new id.
        bool recovered = replica->outdated && own.epoch < known.epoch;
        // Keep data that has a younger id and its own membership changes: that group may have
        // replaced the recorded one.
        return (replica->sole || !listed || recovered) && (own.change == 1 || own.id < known.id);
    }
    if (own.epoch < known.epoch) {
        // An earlier epoch alone is not enough: the data may be a backup from which an operator is
        // about to recover.
        return !listed || replica->outdated || replica->sole;
    }
    // Release 0.3 recovered groups without starting an epoch. The replicas that it left behind are
    // recognized by never having got the group's id.
    bool left_behind = replica->voter && !listed && own.id == 0 && known.id != 0;
    return (replica->sole || left_behind) && own.change < known.change;
}

enum lineage_verdict replica_verdict(const struct replica_standing *replica,
                                     const struct topology_group *recorded)
{
    if (!replica_is_superseded(replica, recorded)) {
        return VERDICT_SOUND;
    }
    bool listed = node_set_has(&recorded->replicas, replica->node);
    return replica->sole && listed && !replica->outdated ? VERDICT_FENCED : VERDICT_SUPERSEDED;
}
