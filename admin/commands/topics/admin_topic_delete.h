/* raftmq topic delete, for the command table in admin_topic.c. */
#ifndef ADMIN_COMMANDS_TOPICS_ADMIN_TOPIC_DELETE_H
#define ADMIN_COMMANDS_TOPICS_ADMIN_TOPIC_DELETE_H

#include "admin/cli.h"

struct topic_delete_options {
    const char *broker;
    bool yes;
};

extern const struct cli_flag topic_delete_flags[];

enum cli_exit run_topic_delete(struct cli *cli, const void *options, char **arguments);

#endif
