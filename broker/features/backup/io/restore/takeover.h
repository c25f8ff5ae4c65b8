/* Ends a copy of another cluster's log, so that a new membership continues it in a new epoch
 * (docs/decisions/0098). A restore and a standby's switch both end this way. Blocking; one thread.
 */
#ifndef BROKER_FEATURES_BACKUP_IO_RESTORE_TAKEOVER_H
#define BROKER_FEATURES_BACKUP_IO_RESTORE_TAKEOVER_H

#include "broker/features/backup/io/restore/restored_state.h"
#include "raft-glue/replica_import.h"

/* All members must use the same, since each writes the entries for itself. Borrows. */
struct takeover {
    uint64_t term; /* Above that of the last entry. */
    bool metadata; /* It is the metadata group. */
    /* The broker groups of the new cluster, with ';' between them. Claims no longer wait for
     * others. Empty: it is not known whether those still exist. */
    struct slice groups;
    /* These raise the feature level to 4. */
    bool forks;            /* Clients may have seen later entries (machine/consumers/fork.h). */
    bool pauses_retention; /* The state may be old. */
    /* Appends further operations to an entry, until it returns false. May be NULL. */
    bool (*put_more)(void *context, const struct machine *machine, struct buf *entry);
    void *context;
};

/* Appends the import's membership and the entries that take the group out of its backup and its
 * cluster record, applies them, and makes all durable. The replica then never turns to a former
 * member. Errors: STATUS_IO, STATUS_DISK_FULL; explained in state->call->error. */
WARN_UNUSED enum status takeover_write(const struct takeover *takeover,
                                       struct restored_state *state, struct replica_import *import);

/* Explains a status of replica_import.h in call->error, and returns it. */
enum status import_explain(struct object_call *call, enum status status);

#endif
