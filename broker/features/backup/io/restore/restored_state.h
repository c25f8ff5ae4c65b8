/* The state machine at a restore point: a checkpoint, and the log replayed from there. Blocking;
 * one thread. */
#ifndef BROKER_FEATURES_BACKUP_IO_RESTORE_RESTORED_STATE_H
#define BROKER_FEATURES_BACKUP_IO_RESTORE_RESTORED_STATE_H

#include "broker/features/backup/io/pack_survey.h"
#include "broker/features/backup/io/restore/restore_point.h"
#include "broker/machine/machine.h"

struct restored_state {
    struct kv *kv;
    struct machine *machine;
    struct object_call *call;
};

/* Builds the store in the directory `path`, which it replaces, or in memory if that is NULL. If the
 * point's checkpoint is corrupt, it starts from an earlier one. Close it after an error too.
 * Errors: those of archived_log.h; STATUS_DISK_FULL. All are explained in log->call->error. */
WARN_UNUSED enum status restored_state_open(struct restored_state *state,
                                            const struct archived_log *log,
                                            const struct restore_point *point, const char *path);
/* Opens the store in `path` as it is, and borrows `call` for its errors. Close it after an error
 * too. Errors: STATUS_CORRUPT, STATUS_IO, STATUS_DISK_FULL. */
WARN_UNUSED enum status restored_state_resume(struct restored_state *state, const char *path,
                                              size_t cache_size, struct object_call *call);
void restored_state_close(struct restored_state *state);

/* Looks for the history that the state lists. Errors: those of archive.h. */
WARN_UNUSED enum status restored_state_survey(const struct restored_state *state,
                                              const struct archived_log *log,
                                              struct pack_losses *losses);

/* Whether this release knows all operations of an entry. */
bool entry_is_readable(struct slice payload);
/* As machine_apply(), and writes a checkpoint when one is due. Errors as above. */
WARN_UNUSED enum status restored_state_apply(struct restored_state *state, uint64_t index,
                                             uint64_t position, struct slice payload);
/* Makes the store hold the state durably. */
WARN_UNUSED enum status restored_state_flush(struct restored_state *state);

/* Reads every object of a checkpoint into the store, or only checks them if that is NULL. */
WARN_UNUSED enum status checkpoint_read(const struct archived_log *log,
                                        const struct checkpoint_object *checkpoint, struct kv *kv);

#endif
