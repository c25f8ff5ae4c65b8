/* One directory with another cluster's log and the state that it gives. Blocking; one thread at a
 * time.
 *
 * Errors of all: STATUS_IO, STATUS_DISK_FULL, STATUS_CORRUPT, STATUS_CANCELED. They are explained
 * in `call`, and only log_copy_close() may follow. */
#ifndef BROKER_FEATURES_MIRROR_IO_LOG_COPY_H
#define BROKER_FEATURES_MIRROR_IO_LOG_COPY_H

#include "broker/features/backup/io/restore/takeover.h"
#include "broker/features/mirror/requests/standby_wire.h"
#include "broker/host/storage/group_data.h"

/* Borrowed by the copies that use it. */
struct copy_place {
    struct replica_import_options log; /* But for the directory. */
    struct replica_member members[MEMBERS_MAX];
    size_t cache_size;
    const _Atomic bool *canceled;
    struct object_call call;
};

/* Closed when zeroed. */
struct log_copy {
    struct copy_place *place;
    char directory[GROUP_PATH_SIZE];
    struct replica_import *log;  /* NULL: closed. */
    struct restored_state state; /* Its machine is NULL until log_copy_open_state(). */
    struct log_head head;
    uint64_t kept_from; /* The log position to which it was last trimmed. */
};

/* Creates the directory if there is none. */
WARN_UNUSED enum status log_copy_open(struct log_copy *copy, struct copy_place *place,
                                      const char *directory);
/* Loads the store as it is. */
WARN_UNUSED enum status log_copy_open_state(struct log_copy *copy);
void log_copy_close(struct log_copy *copy);

/* Returns `to`. */
const char *log_copy_path(const struct log_copy *copy, const char *name, char to[GROUP_PATH_SIZE]);

/* Makes frames durable that continue the log. Further errors, which leave the copy usable:
 * STATUS_MALFORMED; STATUS_NOT_SUPPORTED  a later release wrote one. */
WARN_UNUSED enum status log_copy_append(struct log_copy *copy, struct slice frames, uint32_t seed);
/* Applies the entries that the state lacks. The log must reach the state. */
WARN_UNUSED enum status log_copy_apply(struct log_copy *copy);
/* Whether the state no longer needs some of the log. */
bool log_copy_can_trim(const struct log_copy *copy);
/* Makes the state durable, and drops the log that it does not need. */
WARN_UNUSED enum status log_copy_flush(struct log_copy *copy);

/* As STANDBY_READ, into the piece and `frames`. */
WARN_UNUSED enum status log_copy_read(struct log_copy *copy, const struct standby_call *call,
                                      struct log_piece *piece, struct buf *frames);

#endif
