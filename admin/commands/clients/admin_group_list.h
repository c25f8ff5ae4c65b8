/* raftmq group list: every consumer group with its state, the worst first. */
#ifndef ADMIN_COMMANDS_CLIENTS_ADMIN_GROUP_LIST_H
#define ADMIN_COMMANDS_CLIENTS_ADMIN_GROUP_LIST_H

#include "admin/cli.h"

struct group_list_options {
    bool all;
    bool settings;
};

extern const struct cli_flag group_list_flags[];

enum cli_exit run_group_list(struct cli *cli, const void *opaque, char **arguments);

#endif
