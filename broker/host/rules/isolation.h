/* Tells an election from isolation. Clients should stay with a replica through an election, because
 * no other replica is better off, and leave one that is cut off. Times are monotonic milliseconds.
 * Pure. */
#ifndef BROKER_HOST_RULES_ISOLATION_H
#define BROKER_HOST_RULES_ISOLATION_H

#include "raft-glue/replica_host.h"

/* When zeroed, the replica is cut off. */
struct isolation {
    uint64_t election_until_ms; /* No election takes longer. */
    uint64_t cut_off_ms;        /* From then on, the replica is cut off. */
};

/* For how long a replica may be out of touch: enough for an election with a split vote. */
uint64_t isolation_grace_ms(const struct replica_view *view);

/* Call on each tick. Returns true if the replica is in touch: it knows a leader, or has lately
 * known one and hears a majority of the voters. */
bool isolation_observe(struct isolation *isolation, const struct replica_view *view,
                       uint64_t now_ms);

#endif
