/* A node's storePathRootDir while a restore fills it.
 *
 * The directory RESTORING_MARK in it names each group that has been begun. While it is there, no
 * broker starts, and another restore may delete exactly those groups. Functions that return an enum
 * cli_exit have reported any failure. */
#ifndef BROKER_FEATURES_BACKUP_TOOLS_DATA_ROOT_H
#define BROKER_FEATURES_BACKUP_TOOLS_DATA_ROOT_H

#include "admin/cli.h"
#include "broker/host/storage/group_data.h"
#include "broker/host/storage/restored_from.h"

struct data_root {
    struct cli *cli;
    const char *path;
    int lock; /* -1: it is not held. */
};

/* Locks the directory, and rejects it unless it is empty or holds an interrupted restore. Always
 * end with data_root_close(). */
enum cli_exit data_root_open(struct data_root *root, struct cli *cli, const char *path);
/* Names the directory of a group, which does not exist yet. */
enum cli_exit data_root_begin(struct data_root *root, const char *group,
                              char path[GROUP_PATH_SIZE]);
/* From now on the node can start. */
enum cli_exit data_root_finish(struct data_root *root, struct restored_from restored);
void data_root_close(struct data_root *root);

#endif
