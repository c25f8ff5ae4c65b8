/* The replicated users. The state machine treats a user's record (broker/core/access/user_record.h)
 * as opaque bytes, so that replaying the log does not depend on how a release validates policies.
 * Loop thread only. */
#ifndef BROKER_MACHINE_ITEMS_USERS_H
#define BROKER_MACHINE_ITEMS_USERS_H

#include "common/base/limits.h"
#include "common/base/map.h"

enum { USERS_MAX = 4096, USER_RECORD_MAX = LIMITS_PICK(256, 16) * 1024 };

struct machine;

/* One replicated user. A pointer to it is valid until the next apply. */
struct stored_user {
    struct map_node node; /* In machine.users, keyed by the user's name. */
    uint64_t revision;    /* The index of the entry that last wrote this user. */
    struct slice record;
    /* private from here */
    bool dirty;
    struct slice key; /* The key in the store: the byte KEY_USER, then the name. */
    struct slice row; /* The value in the store: the revision, then the record. */
    uint8_t bytes[];
};

const struct stored_user *machine_user_find(const struct machine *machine, struct slice name);
const struct map *machine_users(const struct machine *machine);
/* Returns a counter that changes whenever any user changes. It is not replicated. */
uint64_t machine_users_version(const struct machine *machine);

#endif
