/* Builds a replica's directory from the entries of another log, for a restore or a standby.
 * Blocking; one thread at a time.
 *
 * Errors of all: STATUS_IO, STATUS_DISK_FULL. After one, only replica_import_close() is allowed. */
#ifndef RAFT_GLUE_REPLICA_IMPORT_H
#define RAFT_GLUE_REPLICA_IMPORT_H

#include "raft-glue/log/log_frame.h"
#include "raft-glue/replica_host.h"

/* May this node have served from an equal import? See restored_caution.h. */
enum import_caution {
    IMPORT_UNIQUE,
    IMPORT_REPEATABLE,
    IMPORT_LATE, /* Repeatable, and the group has run from it. */
};

/* Borrowed until replica_import_open() returns, and the log until the close. */
struct replica_import_options {
    const char *directory; /* Exists. An earlier import in it is continued. */
    const struct log *log;
    struct slice cluster;
    struct slice group;
    uint64_t id;
    const struct replica_member *members; /* The new voters, ascending by id. */
    size_t member_count;
    uint64_t disk_number; /* Random and not 0 (replica_identity.h). */
    enum import_caution caution;
};

struct replica_import;

WARN_UNUSED enum status replica_import_open(const struct replica_import_options *options,
                                            struct replica_import **out);
/* Accepts NULL. */
void replica_import_close(struct replica_import *import);

/* Appends an entry of the other log. The first one begins a segment.
 * Further error: STATUS_MALFORMED  it does not continue this log at its index and position. */
WARN_UNUSED enum status replica_import_copy(struct replica_import *import,
                                            const struct log_frame *frame, struct slice payload);

/* Makes the entries durable. */
WARN_UNUSED enum status replica_import_sync(struct replica_import *import);

struct import_extent {
    uint64_t first;
    uint64_t last;        /* first - 1 if the log is empty. */
    uint64_t term_before; /* Of the entry before the first; it may be too high. */
    uint64_t first_position;
    uint32_t seed; /* For log_frame_decode(). */
};
struct import_extent replica_import_extent(const struct replica_import *import);

/* These two read durable entries. Further error: STATUS_CORRUPT. */
WARN_UNUSED enum status replica_import_frame(struct replica_import *import, uint64_t index,
                                             struct log_frame *frame);
/* Appends whole frames from `first` on: at least one, and else at most size_max bytes. *reached,
 * unless NULL, is the index of the last. */
WARN_UNUSED enum status replica_import_read(struct replica_import *import, uint64_t first,
                                            uint64_t last, size_t size_max, struct buf *out,
                                            uint64_t *reached);

/* Drops the segments below this position. */
WARN_UNUSED enum status replica_import_trim(struct replica_import *import, uint64_t position);
/* Drops the entries behind `last`. Only before anything is appended, unless there are none. */
WARN_UNUSED enum status replica_import_truncate(struct replica_import *import, uint64_t last);

/* Replaces those of the options. */
void replica_import_set_members(struct replica_import *import, const struct replica_member *members,
                                size_t count);

/* Ends the copy, and appends the new membership in a later term. Every member must import the same
 * entries and use the same term: all count as committed. */
WARN_UNUSED enum status replica_import_take_over(struct replica_import *import, uint64_t term);

/* Appends a command in that term, and describes it. `entry` borrows the payload. */
WARN_UNUSED enum status replica_import_command(struct replica_import *import, struct slice payload,
                                               struct replica_entry *entry);

/* Makes all durable, and writes the term and the identity. */
WARN_UNUSED enum status replica_import_finish(struct replica_import *import);
/* Whether that has succeeded, in this process or an earlier one. */
bool replica_import_is_finished(const struct replica_import *import);

#endif
