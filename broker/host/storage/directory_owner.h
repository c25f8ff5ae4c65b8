/* Whose data a group's directory holds, read without opening the replica. The vote names the node
 * and the epoch, and the twin file <group>/lineage repeats the id that the log gave the group.
 * Blocking; any thread. */
#ifndef BROKER_HOST_STORAGE_DIRECTORY_OWNER_H
#define BROKER_HOST_STORAGE_DIRECTORY_OWNER_H

#include "broker/core/config/settings.h"

/* What cannot be read is 0. */
struct directory_owner {
    uint64_t node;
    uint64_t term;
    uint64_t lineage_id;
    bool other_name; /* Of the cluster or the group. */
    bool has_log;
};

/* Changes nothing. */
struct directory_owner directory_owner_read(const struct settings *settings,
                                            const struct name *group);

/* Errors: STATUS_IO, STATUS_DISK_FULL. */
WARN_UNUSED enum status directory_owner_store_lineage(const char *group_directory, uint64_t id);

/* Checks the groups of the configuration and of the topology, which may be NULL.
 * Errors (logged): STATUS_REFUSED  one of them is another node's. */
WARN_UNUSED enum status directory_owner_check(const struct settings *settings,
                                              const struct topology *topology,
                                              const struct log *log);

/* Has no configured group ever voted here? */
bool directory_is_unused(const struct settings *settings);

#endif
