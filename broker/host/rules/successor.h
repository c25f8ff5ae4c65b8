/* Chooses the member to which a leader hands over when it should not lead itself.
 *
 * A doubtful member, one on probation or short of space, comes last. It gets only a few tries, so
 * that a drain works whenever it can and still causes no endless elections. Pure. */
#ifndef BROKER_HOST_RULES_SUCCESSOR_H
#define BROKER_HOST_RULES_SUCCESSOR_H

#include "broker/host/rules/probation.h"
#include "common/remoting/cluster/topology.h"

enum { SUCCESSOR_TRIES = 2 };

/* The latest transfers to doubtful members. Zero it when the reason to hand over ends. */
struct successor_tries {
    size_t count;
    uint64_t ids[SUCCESSOR_TRIES * MEMBERS_MAX];
};

/* The pointers are borrowed for a call. */
struct successor_search {
    const struct replica_view *view; /* The leader's. */
    const struct probations *probations;
    const struct successor_tries *tries;
    struct node_set leaving; /* Members that are being moved out of the group. */
    uint64_t committed;      /* A successor has the log up to this index. */
    bool takes_crowded;      /* A member that declines for lack of space would still lead better. */
};

bool successor_is_doubtful(const struct probations *probations,
                           const struct replica_member_view *member);

/* Returns a member of the view, or NULL if leadership should stay for now. */
const struct replica_member_view *successor_choose(const struct successor_search *search);

void successor_note_try(struct successor_tries *tries, uint64_t id);

#endif
