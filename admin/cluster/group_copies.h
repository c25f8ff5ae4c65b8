/* Consumer groups' settings, carried from some broker groups to another.
 * Functions that return an enum cli_exit have reported any failure. */
#ifndef ADMIN_CLUSTER_GROUP_COPIES_H
#define ADMIN_CLUSTER_GROUP_COPIES_H

#include "admin/cluster/brokers.h"
#include "common/remoting/body_group.h"

#include <jansson.h>

/* All consumer groups of a broker group. `table` borrows from `body`, which the caller closes. A
 * request for one group would create it. Unless `only` is empty, the broker may leave the others
 * out, and then asks for a right on that group instead of one on the cluster. */
enum cli_exit group_table_read(struct cli *cli, const struct broker_data *broker, struct slice only,
                               struct body *body, struct group_table *table);
/* NULL if it is not there. */
const struct group_config *group_table_find(const struct group_table *table, struct slice name);

/* What goes with a topic: the consumer groups that consume it, and all whose settings an operator
 * has chosen, since those may not have started yet. Where broker groups differ, the first that
 * does not have the defaults counts. */
struct group_copies {
    const char *topic; /* Borrowed. */
    json_t *groups;    /* By name: an encoded configuration, or null for the defaults. */
    json_t *modes;     /* By consumer group: its SetMessageRequestModeRequestBody. */
};

void group_copies_init(struct group_copies *copies, const char *topic);
void group_copies_close(struct group_copies *copies);
/* Add those of a broker group that holds the topic. */
enum cli_exit group_copies_read(struct cli *cli, struct group_copies *copies,
                                const struct broker_data *holder);
/* Settings that an operator has chosen on the target stay. */
enum cli_exit group_copies_write_groups(struct cli *cli, const struct group_copies *copies,
                                        const struct broker_data *target);
/* The target must have the topic by now. */
enum cli_exit group_copies_write_modes(struct cli *cli, const struct group_copies *copies,
                                       const struct broker_data *target);

#endif
