/* Which entry of a backup a time stands for. Blocking; one thread. */
#ifndef BROKER_FEATURES_BACKUP_IO_RESTORE_RESTORE_POINT_H
#define BROKER_FEATURES_BACKUP_IO_RESTORE_RESTORE_POINT_H

#include "broker/features/backup/io/restore/archived_log.h"

#define RESTORE_NEWEST UINT64_MAX

/* Why a point is earlier than the time that was asked for. */
enum shortfall {
    SHORTFALL_NONE,
    SHORTFALL_GAP,  /* Entries, or the checkpoint that they need, are missing. */
    SHORTFALL_FORK, /* Two copies of the group have written different entries. */
    SHORTFALL_END,  /* The backup is not known to be complete that far. */
};

struct restore_point {
    uint64_t index; /* Of the last command that is restored. */
    uint64_t term;
    uint64_t time_ms;
    size_t checkpoint; /* The ordinal in the inventory of the last one that leads there. */
    enum shortfall shortfall;
};

/* The latest point that can be restored and has no entry after time_ms.
 * Errors: STATUS_STALE  there is none: the backup begins later; and those of archived_log.h. */
WARN_UNUSED enum status restore_point_find(const struct archived_log *log, uint64_t time_ms,
                                           struct restore_point *point);
/* The same, without the entries after `limit`. */
WARN_UNUSED enum status restore_point_find_up_to(const struct archived_log *log, uint64_t time_ms,
                                                 uint64_t limit, struct restore_point *point);

#endif
