#include "broker/host/storage/loss_marks.h"

#include "broker/host/storage/group_data.h"
#include "broker/host/storage/tree.h"

#include <stdio.h>

static const char *mark_path(const struct settings *settings, const char *mark,
                             char path[GROUP_PATH_SIZE])
{
    snprintf(path, GROUP_PATH_SIZE, "%s/%s", settings->store_path.text, mark);
    return path;
}

bool loss_mark_exists(const struct settings *settings, const char *mark)
{
    char path[GROUP_PATH_SIZE];
    return tree_exists(mark_path(settings, mark, path));
}

bool loss_mark_set(const struct settings *settings, const char *mark, const struct log *log)
{
    char path[GROUP_PATH_SIZE];
    bool set = tree_make(mark_path(settings, mark, path)) == STATUS_OK;
    if (!set) {
        log_error(log, "cannot note a loss", "directory=%s; check the disk and its free space",
                  path);
    }
    return set;
}

void loss_mark_clear(const struct settings *settings, const char *mark, const struct log *log)
{
    char path[GROUP_PATH_SIZE];
    if (tree_remove(mark_path(settings, mark, path)) != STATUS_OK) {
        log_error(log, "cannot remove the note of a loss", "directory=%s; check the disk", path);
    }
}
