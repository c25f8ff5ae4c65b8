/* Asks the cluster record to make a change later in the broker groups that are down now. */
#ifndef ADMIN_CLUSTER_REQUESTS_SPREAD_H
#define ADMIN_CLUSTER_REQUESTS_SPREAD_H

#include "admin/cluster/brokers.h"

#include <jansson.h>

enum spread_change {
    SPREAD_TOPIC_DELETION,
    SPREAD_GROUP_DELETION,
    SPREAD_GROUP_SETTINGS_DELETION, /* Deletes a consumer group's settings but keeps its offsets. */
    SPREAD_GROUP,
    SPREAD_NEW_TOPIC,
};

struct spread {
    /* A broker group that has the change, through which the record is reached. Borrowed. */
    const struct broker_data *via;
    json_t *reached; /* A JSON object whose keys are the broker groups that have the change. */
};

void spread_init(struct spread *spread);
void spread_close(struct spread *spread);
void spread_note_reached(struct spread *spread, const struct broker_data *group);

/* Asks the cluster record to make the change in the broker groups not yet reached, and names each
 * to the user. Returns false, without a report, if there are none, there is no record, or the
 * record rejected the request. Needs the Update right on the cluster. */
bool spread_to_rest(struct cli *cli, const struct spread *spread, enum spread_change change,
                    struct slice name);

#endif
