/* No key changes its queue, except by a command or because a whole broker group is gone. This
 * judges each route that a nameserver gives, and asks every nameserver for every route ten times a
 * second.
 *
 * A broker group's log is the history of its commands. A route shows each group at one point of
 * that history, and never goes back: neither behind what this nameserver has given before, nor
 * behind what any had given when this one started. It may omit a group only for a topic that is not
 * ordered, and only if some node has reached none of the group's replicas for a while. */
#ifndef TESTS_SIM_CLUSTER_SIM_KEYS_H
#define TESTS_SIM_CLUSTER_SIM_KEYS_H

#include "tests/sim/cluster/sim_plan.h"

/* Borrows the plan until sim_keys_close(), which returns the number of routes judged. */
void sim_keys_open(const struct sim_plan *plan);
uint64_t sim_keys_close(void);

/* The nameserver with this index has died. */
void sim_keys_on_death(size_t index);

/* The number of write queues in the route that a nameserver would give now; 0 without a route. */
int32_t sim_keys_queues(size_t index, const char *topic);

#endif
