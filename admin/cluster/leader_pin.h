/* Moves a group's leadership so that it stays: the record gets a pin, and then the leader hands
 * over. Functions that return an enum cli_exit have reported any failure. */
#ifndef ADMIN_CLUSTER_LEADER_PIN_H
#define ADMIN_CLUSTER_LEADER_PIN_H

#include "admin/cluster/record.h"

struct leader_move {
    const struct broker_data *group;
    const char *via; /* Chooses the record of the metadata group; may be NULL. */
    int64_t target;  /* 0: the most up-to-date other voter. */
    bool temporary;  /* Record no pin. */
};

/* *pinned gets the node, or 0 if the move is temporary. Where no pin can be recorded, a move with a
 * target fails if the balancer would take it back, and any other is temporary and says so. A
 * failure leaves the earlier pin, or reports that it could not. */
enum cli_exit leader_move(struct cli *cli, const struct leader_move *move, int64_t *pinned);

#endif
