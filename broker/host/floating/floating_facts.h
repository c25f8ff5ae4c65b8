/* Reads from a node's view how its replicas and its peers bear on floating addresses. No I/O; any
 * thread. */
#ifndef BROKER_HOST_FLOATING_FLOATING_FACTS_H
#define BROKER_HOST_FLOATING_FLOATING_FACTS_H

#include "broker/host/node_view.h"

/* The facts of the address at `index` of settings->floating, except for `held` and `busy`. */
struct holding_facts floating_facts(const struct settings *settings, const struct node_view *view,
                                    size_t index, uint64_t now_ms);

/* Chooses among `offered` the address that a broker group's route should name on this node. That is
 * its own, or else one that can move only to hosts of this group. Returns 0 if there is none. */
uint32_t floating_choose(const struct settings *settings, const struct node_view *view,
                         const struct group_settings *group, floating_set offered);

/* The nodes that keepalived must know, this one included. `topology` may be NULL. */
struct node_set floating_nodes(const struct settings *settings, const struct topology *topology);

#endif
