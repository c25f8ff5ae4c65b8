/* What a group knows of its backup in the archive, from feature level 3 on. Times are the log's, in
 * milliseconds. Loop thread only. */
#ifndef BROKER_FEATURES_BACKUP_STATE_BACKUP_STATE_H
#define BROKER_FEATURES_BACKUP_STATE_BACKUP_STATE_H

#include <stdbool.h>
#include <stdint.h>

struct machine;

enum { BACKUP_WRITERS_MAX = 16 };

/* One leader's turn at uploading. Its objects carry it in their names. */
struct backup_writer {
    uint64_t index; /* Of the entry by which it took over. */
    uint64_t id;    /* Random. */
};

struct machine_backup {
    uint64_t lineage; /* Random; names the group's part of the archive. 0: none yet. */
    uint64_t parent;  /* The lineage that a restore or a fork has left; 0: none. */
    uint64_t began_ms;
    /* The log is archived without a gap from first_position to position, the end of entry `index`.
     * All three fall to 0 with a new lineage, and when objects were lost. */
    uint64_t first_position;
    uint64_t position;
    uint64_t index;
    uint64_t changed_index; /* The last entry that is worth an upload. */
    uint64_t changed_ms;    /* If that is above `index`: since when such an entry has waited. */
    /* The newest checkpoint that this part of the log continues; index 0: there is none. */
    uint64_t checkpoint_index;
    uint64_t checkpoint_size; /* Bytes. */
    uint64_t checkpoint_ms;
    uint64_t checkpoint_mark; /* `position` at that time. */
    uint64_t gaps;            /* Times that entries were trimmed before their upload. */
    uint64_t gap_ms;          /* The last of them. */
    uint64_t rewinds;         /* Times that archived objects were found missing. */
    uint64_t refill_end;      /* Below this position, store times are in no order. */
    uint64_t term;            /* Of the current writer. */
    uint64_t writer_count;
    struct backup_writer writers[BACKUP_WRITERS_MAX]; /* Oldest first; the last is current. */
    /* The current writer has checked that no copy of this group writes to the lineage. */
    bool exclusive;
};

/* Valid as long as the machine; an apply changes it. */
const struct machine_backup *machine_backup(const struct machine *machine);

/* Its index is 0 if there is none. */
static inline struct backup_writer backup_current_writer(const struct machine_backup *backup)
{
    return backup->writer_count == 0 ? (struct backup_writer){0}
                                     : backup->writers[backup->writer_count - 1];
}

/* Does the archive hold a checkpoint and the log that it needs? */
static inline bool backup_restorable(const struct machine_backup *backup)
{
    return backup->checkpoint_index != 0 && backup->index >= backup->checkpoint_index;
}

#endif
