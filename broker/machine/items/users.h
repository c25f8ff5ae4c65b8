/* Replicated users. A record is opaque here (broker/core/access/user_record.h), so that replaying
 * the log does not depend on how a release validates policies. Loop thread only. */
#ifndef BROKER_MACHINE_ITEMS_USERS_H
#define BROKER_MACHINE_ITEMS_USERS_H

#include "common/base/limits.h"
#include "common/base/map.h"

enum { USERS_MAX = 4096, USER_RECORD_MAX = LIMITS_PICK(256, 16) * 1024 };

struct machine;

/* Valid until the next apply. */
struct stored_user {
    struct map_node node; /* By name. */
    uint64_t revision;    /* Index of the entry that wrote it. */
    struct slice record;
    /* private from here */
    bool dirty;
    struct slice key; /* Family, name. */
    struct slice row; /* Revision, record. */
    uint8_t bytes[];
};

const struct stored_user *machine_user_find(const struct machine *machine, struct slice name);
const struct map *machine_users(const struct machine *machine);
/* Changes with every change of a user. Not replicated. */
uint64_t machine_users_version(const struct machine *machine);

#endif
