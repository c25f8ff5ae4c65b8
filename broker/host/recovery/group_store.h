/* The state machine and its store: opened, closed, and rebuilt when corrupt. Loop thread only. */
#ifndef BROKER_HOST_RECOVERY_GROUP_STORE_H
#define BROKER_HOST_RECOVERY_GROUP_STORE_H

#include "common/base/check.h"
#include "common/base/status.h"

#include <stdbool.h>
#include <stddef.h>

struct group_host;

/* Valid when zeroed. */
struct store_rebuild {
    bool postponed;  /* The store is corrupt, and cannot be rebuilt, or not yet. */
    unsigned count;  /* Of rebuilds in quick succession. */
    uint64_t due_ms; /* Monotonic; the backoff after the last rebuild ends then. */
};

/* The host owns both until group_close_store(), also after an error.
 * Errors: as kv_open_rocksdb() and machine_open(), logged. */
WARN_UNUSED enum status group_open_store(struct group_host *host);
void group_close_store(struct group_host *host);
/* Each tick: is it damaged? */
void group_look_at_store(struct group_host *host, uint64_t now);
/* Are there others to copy from, if log or store are damaged, who can do without us? Voters count,
 * whatever is configured; before the replica has said who they are, those of the configuration. */
bool group_can_copy(struct group_host *host);

#endif
