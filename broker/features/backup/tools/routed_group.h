/* Finds a serving group through its route, for a node whose configuration does not name the group's
 * other members, as in a cluster that has grown. Blocking. */
#ifndef BROKER_FEATURES_BACKUP_TOOLS_ROUTED_GROUP_H
#define BROKER_FEATURES_BACKUP_TOOLS_ROUTED_GROUP_H

#include "broker/features/backup/tools/source.h"

enum routed_group {
    ROUTED_NONE,   /* Also if no nameserver or leader responds. */
    ROUTED_SERVES, /* With a majority, before `epoch`, and knows one of the configured members. */
    ROUTED_DENIES, /* Its leader does not tell this user. */
};

enum routed_group routed_group_ask(const struct backup_source *source,
                                   const struct group_settings *group, uint64_t epoch);

#endif
