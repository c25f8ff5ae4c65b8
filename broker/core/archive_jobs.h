/* Jobs that access the archive. They may hang for minutes, so they have threads of their own, and
 * no other work waits for them. Loop thread only, except for run(). */
#ifndef BROKER_CORE_ARCHIVE_JOBS_H
#define BROKER_CORE_ARCHIVE_JOBS_H

#include "common/archive/archive.h"
#include "common/base/list.h"

/* A lane is a queue for one kind of job. Each lane starts its jobs in order. */
enum archive_lane {
    /* Uploads the log, one job at a time. Its delay bounds what a restore loses. */
    ARCHIVE_LANE_LOG,
    ARCHIVE_LANE_CHECKPOINT, /* Uploads checkpoints and expires backups, one job at a time. */
    ARCHIVE_LANE_HISTORY,    /* Writes and expires old messages (history), one job at a time. */
    /* Records up to which point the backup is complete, one job at a time. */
    ARCHIVE_LANE_STATEMENT,
    ARCHIVE_LANE_READ, /* Reads old messages for clients, ARCHIVE_READERS jobs at a time. */
    ARCHIVE_LANES,
};

enum { ARCHIVE_READERS = LIMITS_PICK(32, 4) };

/* The owner embeds the job and keeps it alive until done() is called. The owner must also limit how
 * many of its jobs wait. */
struct archive_job {
    enum archive_lane lane;
    /* Runs on another thread and may block. It must pass &job->call to the archive. */
    enum status (*run)(struct archive_job *job, struct archive *archive);
    /* Called once, never within the call that submitted the job, and before broker_close(). It gets
     * the status of run(), or STATUS_CANCELED if the broker group is stopping. */
    void (*done)(struct archive_job *job, enum status status);
    /* Set at submission. If a failed job leaves an error in it, the archive's health reports the
     * failure. */
    struct object_call call;
    struct list link; /* private */
};

struct archive_health {
    struct archive_counters counters;
    /* The wall time since which jobs have been failing; 0 if no lane is failing. */
    uint64_t failing_since_ms;
    char error[OBJECT_ERROR_SIZE]; /* The error text of the last failed job. */
    /* The monotonic times of the first and the last failed upload of the log since the last one
     * that succeeded; 0 if there is none. */
    uint64_t log_first_failed_ms;
    uint64_t log_last_failed_ms;
};

struct archive_ports {
    void *context;
    /* Queues a job; NULL if this node has no archive. Once the broker group is stopping, every job
     * is canceled. */
    void (*submit)(void *context, struct archive_job *job);
    void (*health)(void *context, struct archive_health *health);
    bool read_only; /* This node only reads the archive, so only ARCHIVE_LANE_READ is used. */
};

enum backup_wish {
    BACKUP_WISH_FLUSH, /* Upload what has been applied, without waiting for the interval. */
    BACKUP_WISH_CHECK, /* Verify soon that the archive matches the replicated state. */
};

#endif
