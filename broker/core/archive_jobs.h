/* Work on the archive, which may hang for minutes and so has threads of its own. Nothing else
 * waits for them. Loop thread only, except for run(). */
#ifndef BROKER_CORE_ARCHIVE_JOBS_H
#define BROKER_CORE_ARCHIVE_JOBS_H

#include "common/archive/archive.h"
#include "common/base/list.h"

/* Each lane starts its jobs in order. */
enum archive_lane {
    ARCHIVE_LANE_LOG,        /* One at a time: the log, whose delay bounds the loss. */
    ARCHIVE_LANE_CHECKPOINT, /* One at a time: checkpoints, and the expiry of backups. */
    ARCHIVE_LANE_HISTORY,    /* One at a time: history is written and expired. */
    ARCHIVE_LANE_STATEMENT,  /* One at a time: how far the backup is complete. */
    ARCHIVE_LANE_READ,       /* ARCHIVE_READERS at a time: clients read history. */
    ARCHIVE_LANES,
};

enum { ARCHIVE_READERS = LIMITS_PICK(32, 4) };

/* Embedded by its owner, who keeps it until done() is called and bounds how many wait. */
struct archive_job {
    enum archive_lane lane;
    /* Another thread; may block. It passes &job->call to the archive. */
    enum status (*run)(struct archive_job *job, struct archive *archive);
    /* Called once, never within the call that submitted the job, and before broker_close(). The
     * status is run()'s, or STATUS_CANCELED: the group is stopping. */
    void (*done)(struct archive_job *job, enum status status);
    struct object_call
        call;         /* Set at submission. A failure with an error counts against the health. */
    struct list link; /* private */
};

struct archive_health {
    struct archive_counters counters;
    uint64_t failing_since_ms;     /* Wall clock; 0: the last job of every lane succeeded. */
    char error[OBJECT_ERROR_SIZE]; /* Of the last failure. */
};

struct archive_ports {
    void *context;
    /* NULL: this node has no archive. Once the group is stopping, every job is canceled. */
    void (*submit)(void *context, struct archive_job *job);
    void (*health)(void *context, struct archive_health *health);
    bool read_only; /* Only ARCHIVE_LANE_READ is used. */
};

enum backup_wish {
    BACKUP_WISH_FLUSH, /* Upload what has been applied, without waiting for the interval. */
    BACKUP_WISH_CHECK, /* Compare the archive with the state soon. */
};

#endif
