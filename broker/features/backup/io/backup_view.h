/* How a group's backup stands, as one replica sees it. All is zero without an archive. */
#ifndef BROKER_FEATURES_BACKUP_IO_BACKUP_VIEW_H
#define BROKER_FEATURES_BACKUP_IO_BACKUP_VIEW_H

#include "common/archive/archive.h"

struct backup_view {
    bool enabled;
    bool restorable;
    bool failing;       /* Requests to the archive fail, or an object is corrupt. */
    bool behind;        /* The lag is well above archiveIntervalMs. */
    uint64_t lag_ms;    /* The age of the oldest change that is not archived; 0: there is none. */
    uint64_t lag_bytes; /* Of the log. */
    uint64_t gaps;
    uint64_t rewinds;
    uint64_t size; /* Of the backup, in bytes and about; 0 on a follower. */
    struct archive_counters counters;
};

#endif
