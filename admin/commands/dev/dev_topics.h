/* The topics that `raftmq dev` creates before it is ready. Blocks; main thread only. */
#ifndef ADMIN_COMMANDS_DEV_DEV_TOPICS_H
#define ADMIN_COMMANDS_DEV_DEV_TOPICS_H

#include "admin/cli.h"

/* Creates the topics of `lists` and of $RAFTMQ_DEV_TOPICS through a connected `cli`. Each is
 * NAME[:TYPE], and commas, semicolons or white space separate them. CLI_OK means that all have
 * routes. After any result but CLI_USAGE, another call may succeed. */
enum cli_exit dev_topics_create(const struct cli *cli, const struct cli_list *lists);

#endif
