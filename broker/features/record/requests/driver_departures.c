/* A departure records that a node has left a group. It permits the node to delete one data
 * directory, whose log ends no later than the group's did at that moment. Any directory that
 * appears there afterwards is an old disk image (decision 0088). */
#include "broker/features/record/requests/driver_internal.h"

static void drop(struct driving *driving, size_t at)
{
    struct topology *topology = driving->topology;
    struct topology_departure *departure = &topology->departures[at];
    struct topology_group *group = topology_group_numbered(topology, departure->group);
    ASSERT(at < topology->departure_count);
    if (group != NULL && !node_set_has(&group->replicas, departure->node)) {
        node_set_put(&group->freed, departure->node, true);
    }
    memmove(departure, departure + 1, (--topology->departure_count - at) * sizeof *departure);
    driving->changed = true;
}

void driver_depart(struct driving *driving, const struct topology_group *group, unsigned node,
                   const struct group_report *report)
{
    struct topology *topology = driving->topology;
    if (node_set_has(&group->freed, node) ||
        topology_departure(topology, group->number, node) != NULL) {
        return;
    }
    if (topology->departure_count == TOPOLOGY_DEPARTURES_MAX) {
        // Make room by dropping the oldest departure. If that node ever returns, it quarantines its
        // data.
        drop(driving, 0);
    }
    // As far as the record knows, a starting group has never served. Time 0 permits deleting its
    // replica only if that has never had a message.
    uint64_t retired_ms = group->state == GROUP_STARTING ? 0 : driving->clock_ms;
    topology->departures[topology->departure_count++] = (struct topology_departure){
        .group = group->number,
        .node = (uint8_t)node,
        .term = report == NULL ? 0 : report->term,
        .time_ms = report == NULL ? retired_ms : report->clock_ms,
    };
    driving->changed = true;
}

void driver_end_departures(struct driving *driving)
{
    const struct topology *topology = driving->topology;
    // This must run first in a step, because no node has seen the changes that the step makes.
    ASSERT(!driving->changed);
    for (size_t i = topology->departure_count; i-- > 0;) {
        const struct topology_departure *departure = &topology->departures[i];
        const struct topology_group *group = topology_group_numbered(topology, departure->group);
        const struct node_sighting *node = &driving->sightings->nodes[departure->node];
        if (group == NULL ||
            (node->revision == topology->revision && !node->keeps &&
             (group->state == GROUP_RETIRED || node_set_has(&group->left, departure->node)))) {
            drop(driving, i);
        }
    }
}

void driver_revoke_departures(struct driving *driving)
{
    struct topology *topology = driving->topology;
    for (size_t i = 0; i < topology->group_count; i++) {
        struct topology_group *group = &topology->groups[i];
        NODE_SET_FOREACH(id, &group->replicas)
        {
            const struct topology_departure *over = topology_departure(topology, group->number, id);
            if (over != NULL) {
                drop(driving, (size_t)(over - topology->departures));
            }
            driving->changed |= node_set_has(&group->freed, id);
            node_set_put(&group->freed, id, false);
        }
    }
}
