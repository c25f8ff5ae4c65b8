/* Shows the lines of the servers' logs that the user of `raftmq dev` must see. Blocks. */
#ifndef ADMIN_COMMANDS_DEV_DEV_LOGS_H
#define ADMIN_COMMANDS_DEV_DEV_LOGS_H

#include "admin/cli.h"

/* Reads the log at `path` from byte *offset, and advances that. Injected faults go to cli->out.
 * Warnings and errors go to cli->err: all of them, or only those about a setting. If `cli` is NULL,
 * it skips to the end. */
void dev_log_show(const struct cli *cli, const char *path, long *offset, bool all_warnings);

#endif
