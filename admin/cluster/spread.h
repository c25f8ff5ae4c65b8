/* Leaving a change with the cluster record, for the broker groups that are down. */
#ifndef ADMIN_CLUSTER_SPREAD_H
#define ADMIN_CLUSTER_SPREAD_H

#include "admin/cluster/brokers.h"

#include <jansson.h>

enum spread_change {
    SPREAD_TOPIC_DELETION,
    SPREAD_GROUP_DELETION,
    SPREAD_GROUP_SETTINGS_DELETION, /* Its offsets stay. */
    SPREAD_GROUP,
    SPREAD_NEW_TOPIC,
};

struct spread {
    const struct broker_data *via; /* One that has the change; borrowed. */
    json_t *reached;               /* The names of all those, as keys. */
};

void spread_init(struct spread *spread);
void spread_close(struct spread *spread);
void spread_note_reached(struct spread *spread, const struct broker_data *group);

/* Ask the record to make the change in its other broker groups, and tell the person of each.
 * False, without a report, if there are none, or if there is no record or it did not take the
 * change. It needs Update on the cluster. */
bool spread_to_rest(struct cli *cli, const struct spread *spread, enum spread_change change,
                    struct slice name);

#endif
