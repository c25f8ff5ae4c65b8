#include "broker/host/storage/group_removal.h"

#include "broker/host/storage/directory_owner.h"
#include "broker/host/storage/group_data.h"
#include "broker/host/storage/tree.h"
#include "raft-glue/state/replica_storage.h"

#include <stdio.h>
#include <stdlib.h>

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

/* By the last membership in its log. True if that cannot be read. */
static bool may_be_sole_voter(const struct segment_log_options *options, uint64_t node)
{
    struct replica_storage storage = {0};
    char *error = NULL;
    uint64_t at = 0;
    enum status status = segment_log_open(options, &storage.log, &error);
    free(error);
    if (status == STATUS_OK && segment_log_first_index(storage.log) > 1) {
        status = replica_base_open(&storage.base_file, &options->directory, &storage.base);
    }
    bool sole = status != STATUS_OK || segment_log_last_index(storage.log) > 0;
    struct slice change =
        status == STATUS_OK ? replica_storage_change(&storage, UINT64_MAX, &at) : (struct slice){0};
    if (at != 0 && configuration_valid(change)) {
        struct raft_configuration members = configuration_decode(change);
        sole = configuration_lone_voter(&members, node);
        raft_configuration_close(&members);
    }
    replica_storage_close(&storage);
    return sole;
}

static bool may_have_served_alone(const struct settings *settings, const struct name *group)
{
    enum { CACHE_SIZE = 1024 * 1024 };
    char path[GROUP_PATH_SIZE];
    struct segment_log_options options = {
        .group = replica_group_identity(name_slice(&settings->cluster), name_slice(group)),
        .segment_size = SEGMENT_SIZE,
        .cache_size = CACHE_SIZE,
    };
    snprintf(path, sizeof path, "%s/%s/log", settings->store_path.text, group->text);
    if (directory_posix_open(path, &options.directory) != STATUS_OK) {
        return true;
    }
    bool alone = may_be_sole_voter(&options, settings->node_id);
    directory_posix_close(&options.directory);
    return alone;
}

bool group_directory_is_spare(const struct settings *settings, const struct topology_group *group,
                              bool drained)
{
    struct directory_owner owner = directory_owner_read(settings, &group->name);
    return !owner.has_log || (owner.node == settings->node_id && !owner.other_name &&
                              epoch_of(owner.term) == group->lineage.epoch &&
                              (group->lineage.id == 0 || owner.lineage_id == group->lineage.id) &&
                              (drained || !may_have_served_alone(settings, &group->name)));
}
