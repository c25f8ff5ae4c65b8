/* Reads an archived log at any position. Each object is fetched once, into a sparse file. */
#ifndef BROKER_FEATURES_BACKUP_TOOLS_LOG_SPOOL_H
#define BROKER_FEATURES_BACKUP_TOOLS_LOG_SPOOL_H

#include "broker/features/backup/io/restore/archived_log.h"

struct log_spool {
    const struct archived_log *log;
    uint64_t first_position; /* Where the file begins. */
    size_t object_count;     /* Later objects are beyond the restore point. */
    uint32_t *sizes;         /* By ordinal; 0: not fetched. */
    bool *expected;          /* The same: announced, or fetched. */
    int file;
};

/* Serves the log from first_position up to entry `last`. The file has no name, and lies in
 * `directory`. Errors: STATUS_IO, explained in log->call. Close it after an error too. */
WARN_UNUSED enum status log_spool_open(struct log_spool *spool, const struct archived_log *log,
                                       const char *directory, uint64_t first_position,
                                       uint64_t last);
void log_spool_close(struct log_spool *spool);

/* The ordinal of the object that a read there will fetch, the first time that it is asked for;
 * otherwise SIZE_MAX. */
size_t log_spool_foresee(struct log_spool *spool, uint64_t position);

/* Errors: as above, and those of archived_log.h. */
WARN_UNUSED enum status log_spool_read(struct log_spool *spool, uint64_t position, size_t size,
                                       uint8_t *to);

#endif
