/* raftmq topic list and topic describe, for the table in admin_topic.c. */
#ifndef ADMIN_COMMANDS_TOPICS_ADMIN_TOPIC_LIST_H
#define ADMIN_COMMANDS_TOPICS_ADMIN_TOPIC_LIST_H

#include "admin/cluster/brokers.h"

#include <jansson.h>

struct topic_list_options {
    bool all;
};

extern const struct cli_flag topic_list_flags[];

enum cli_exit run_topic_list(struct cli *cli, const void *opaque, char **arguments);
enum cli_exit run_topic_describe(struct cli *cli, const void *options, char **arguments);

/* Append a topic's queues on one broker group to rows. A failure is reported. */
enum cli_exit topic_queues_at(struct cli *cli, const char *topic, const struct broker_data *group,
                              json_t *rows);

#endif
