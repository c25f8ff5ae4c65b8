#include "broker/host/storage/group_removal.h"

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
