/* Moves a broker group's leadership permanently. The target is first stored in the cluster record
 * as the pinned leader, which the leader balancer respects, and then the leader hands over.
 * Functions that return an enum cli_exit have reported any failure. */
#ifndef ADMIN_CLUSTER_NODES_LEADER_PIN_H
#define ADMIN_CLUSTER_NODES_LEADER_PIN_H

#include "admin/cluster/requests/record.h"

struct leader_move {
    const struct broker_data *group;
    /* The address through which to reach the cluster record when the metadata group itself is
     * moved. May be NULL. */
    const char *via;
    int64_t target; /* The node that is to lead, or 0 for the most up-to-date other voter. */
    bool temporary; /* Transfer leadership without recording a pinned leader. */
};

/* Sets *pinned to the pinned node, or to 0 if the move is temporary. If no pin can be recorded, the
 * move is temporary, and a warning says why. A failed move restores the earlier pin, or reports
 * that it could not. */
enum cli_exit leader_move(struct cli *cli, const struct leader_move *move, int64_t *pinned);

#endif
