#include "broker/host/storage/group_removal.h"

#include "broker/host/storage/directory_owner.h"
#include "broker/host/storage/group_data.h"
#include "broker/host/storage/tree.h"

#include <stdio.h>

/* No group can have this name, because of the dot. */
#define TRASH "raftmq.deleted"

static const char *path_of(const struct settings *settings, const char *name,
                           char path[GROUP_PATH_SIZE])
{
    snprintf(path, GROUP_PATH_SIZE, "%s/%s", settings->store_path.text, name);
    return path;
}

bool group_has_directory(const struct settings *settings, const struct name *group)
{
    char path[GROUP_PATH_SIZE];
    return tree_exists(path_of(settings, group->text, path));
}

bool group_removal_unfinished(const struct settings *settings)
{
    char trash[GROUP_PATH_SIZE];
    return tree_exists(path_of(settings, TRASH, trash));
}

enum status group_remove_directory(const struct settings *settings, const struct name *group)
{
    char trash[GROUP_PATH_SIZE];
    char path[GROUP_PATH_SIZE];
    enum status status = tree_remove(path_of(settings, TRASH, trash));
    if (status != STATUS_OK || group->size == 0) {
        return status;
    }
    status = tree_rename(path_of(settings, group->text, path), trash);
    return status == STATUS_OK ? tree_remove(trash) : status;
}

static const char *quarantine_path(const struct settings *settings, const struct name *group,
                                   unsigned number, char path[GROUP_PATH_SIZE])
{
    snprintf(path, GROUP_PATH_SIZE, "%s/" QUARANTINE "/%s.%u", settings->store_path.text,
             group->text, number);
    return path;
}

enum status group_quarantine(const struct settings *settings, const struct name *group,
                             const struct log *log)
{
    char from[GROUP_PATH_SIZE];
    char to[GROUP_PATH_SIZE];
    unsigned number = 1;
    enum status status = tree_make(path_of(settings, QUARANTINE, to));
    while (tree_exists(quarantine_path(settings, group, number, to))) {
        number++;
    }
    status = status == STATUS_OK ? tree_rename(path_of(settings, group->text, from), to) : status;
    log_error(log,
              status == STATUS_OK ? "quarantined data of another lineage"
                                  : "cannot quarantine data of another lineage",
              "directory=%s; it may hold messages that the group lacks; see docs/recovery.md", to);
    return status;
}

bool group_is_quarantined(const struct settings *settings, const struct name *group)
{
    char path[GROUP_PATH_SIZE];
    return tree_exists(group == NULL ? path_of(settings, QUARANTINE, path)
                                     : quarantine_path(settings, group, 1, path));
}

bool group_directory_is_of(const struct settings *settings, const struct topology_group *group)
{
    struct directory_owner owner = directory_owner_read(settings, &group->name);
    return !owner.has_log || (owner.node == settings->node_id && !owner.other_name &&
                              epoch_of(owner.term) == group->lineage.epoch &&
                              (group->lineage.id == 0 || owner.lineage_id == group->lineage.id));
}
