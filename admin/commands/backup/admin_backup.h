/* raftmq backup and raftmq restore. The commands that read the archive need the state machine and
 * its store, which only raftmq-broker links, so raftmq hands them over to that program. */
#ifndef ADMIN_COMMANDS_BACKUP_ADMIN_BACKUP_H
#define ADMIN_COMMANDS_BACKUP_ADMIN_BACKUP_H

#include "admin/cli.h"

/* When this is raftmq-broker's first argument, that program runs the remaining arguments as a
 * raftmq command line. */
#define ARCHIVE_TOOL_OPTION "--archive-tool"

/* The options of all commands that read the archive. A member is NULL or false if the command has
 * no such flag. */
struct archive_tool_options {
    const char *config;
    const char *output;
    const char *from;
    const char *to;
    const char *point;
    const char *skip;
    const char *work;
    const char *as;
    const char *broker;
    const char *into;
    bool accept_loss;
    bool offline;
    bool yes;
};

typedef enum cli_exit archive_tool(struct cli *cli, const struct archive_tool_options *options,
                                   char **arguments);

struct archive_tools {
    archive_tool *list;
    archive_tool *verify;
    archive_tool *remove;
    archive_tool *rekey;
    archive_tool *restore_cluster;
    archive_tool *restore_topic;
};

/* A program calls one of these once, before cli_main(): raftmq hands archive commands over to
 * raftmq-broker, which installs the tools that run them. The argument must stay valid until the
 * process exits. */
void archive_tools_hand_over(char **argv);
void archive_tools_install(const struct archive_tools *tools);

enum cli_exit run_backup_status(struct cli *cli, const void *options, char **arguments);

/* Sets *backups to a new array with the "archive" object from every replica's status, each with its
 * "group" added. Failures are reported. */
enum cli_exit running_backups(struct cli *cli, struct json_t **backups);

struct backup_status_options {
    const char *via;
};

#endif
