/* Copies consumer groups' settings from the broker groups that hold a topic to another broker
 * group. Functions that return an enum cli_exit have reported any failure. */
#ifndef ADMIN_CLUSTER_METADATA_GROUP_COPIES_H
#define ADMIN_CLUSTER_METADATA_GROUP_COPIES_H

#include "admin/cluster/brokers.h"
#include "common/remoting/body_group.h"

#include <jansson.h>

/* Reads a broker group's whole table of consumer groups, because the request for a single consumer
 * group would create it. `table` borrows from `body`, which the caller closes. If `only` names a
 * consumer group, the broker may omit the others, and then requires a right on that group instead
 * of a right on the cluster. */
enum cli_exit group_table_read(struct cli *cli, const struct broker_data *broker, struct slice only,
                               struct body *body, struct group_table *table);
/* Returns NULL if the table has no consumer group of that name. */
const struct group_config *group_table_find(const struct group_table *table, struct slice name);

/* The consumer groups to copy along with a topic: its consumers, and every group with non-default
 * settings, since such a group may not have started consuming yet. Where broker groups disagree,
 * the first non-default settings win. */
struct group_copies {
    const char *topic; /* Borrowed. */
    /* Maps each consumer group's name to its encoded configuration, or to null for the defaults. */
    json_t *groups;
    json_t *modes; /* Maps each consumer group's name to its SetMessageRequestModeRequestBody. */
};

void group_copies_init(struct group_copies *copies, const char *topic);
void group_copies_close(struct group_copies *copies);
/* Adds the consumer groups and request modes of `holder`, a broker group that has the topic. */
enum cli_exit group_copies_read(struct cli *cli, struct group_copies *copies,
                                const struct broker_data *holder);
/* Creates or updates the consumer groups on `target`. A group that already has non-default settings
 * there keeps them. */
enum cli_exit group_copies_write_groups(struct cli *cli, const struct group_copies *copies,
                                        const struct broker_data *target);
/* Sets each consumer group's request mode (pull or pop) on `target`, which must already have the
 * topic. */
enum cli_exit group_copies_write_modes(struct cli *cli, const struct group_copies *copies,
                                       const struct broker_data *target);

#endif
