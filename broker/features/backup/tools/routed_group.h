/* Finds a serving group through its route, for a node whose configuration does not name the group's
 * other members, as in a cluster that has grown. Blocking. */
#ifndef BROKER_FEATURES_BACKUP_TOOLS_ROUTED_GROUP_H
#define BROKER_FEATURES_BACKUP_TOOLS_ROUTED_GROUP_H

#include "broker/features/backup/tools/source.h"

enum routed_group {
    ROUTED_NONE, /* No serving group was found, or no nameserver or leader responds. */
    /* The group's leader has a majority, is in an epoch before `epoch`, and lists one of the
     * configured members. */
    ROUTED_SERVES,
    ROUTED_DENIES, /* The group's leader denies its status to this user. */
};

enum routed_group routed_group_ask(const struct backup_source *source,
                                   const struct group_settings *group, uint64_t epoch);

#endif
