/* One lineage, opened for reading. Objects may overlap, and where one is corrupt or gone another
 * one stands in. Blocking; one thread. Errors are those of archive.h, explained in call->error. */
#ifndef BROKER_FEATURES_BACKUP_IO_RESTORE_ARCHIVED_LOG_H
#define BROKER_FEATURES_BACKUP_IO_RESTORE_ARCHIVED_LOG_H

#include "broker/features/backup/io/inventory.h"
#include "broker/features/backup/io/signatures.h"
#include "broker/features/backup/io/statement.h"

struct archived_log {
    struct archive *archive; /* Borrowed, as is the call. */
    struct object_call *call;
    struct signature signature;
    struct statement statement; /* Read before the listing; zero if it is missing or corrupt. */
    struct inventory inventory;
    struct log_object *objects; /* Ascending by first entry. */
    size_t object_count;
    size_t object_capacity;
};

/* Close it after an error too. */
WARN_UNUSED enum status archived_log_open(struct archived_log *log, struct archive *archive,
                                          struct object_call *call,
                                          const struct signature *signature);
void archived_log_close(struct archived_log *log);

/* Every change until this time is archived: by the statement, or because a later one is. */
uint64_t archived_log_complete_ms(const struct archived_log *log);
/* Has the archive lost the last entries that the statement names? */
bool archived_log_lacks_end(const struct archived_log *log);

/* Announces that an object will be loaded (archive_expect_object()). */
void archived_log_expect(const struct archived_log *log, size_t ordinal);
/* Replaces `frames` by those of an object, each verified. */
WARN_UNUSED enum status archived_log_load(const struct archived_log *log, size_t ordinal,
                                          struct buf *frames);

/* How many objects begin at or before an entry, or a position. */
size_t archived_log_rank(const struct archived_log *log, uint64_t index);
size_t archived_log_rank_at(const struct archived_log *log, uint64_t position);

/* Borrows its arguments. A status other than STATUS_OK ends the walk and is its result. */
typedef enum status entry_visit_cb(void *context, const struct log_frame *frame,
                                   struct slice payload);

/* Visits the entries from first to last, and reads ahead. STATUS_NOT_FOUND: one is missing. */
WARN_UNUSED enum status archived_log_walk(const struct archived_log *log, uint64_t first,
                                          uint64_t last, entry_visit_cb *visit, void *context);

/* The same without reading ahead, for a visitor that ends the walk soon. */
WARN_UNUSED enum status archived_log_scan(const struct archived_log *log, uint64_t first,
                                          uint64_t last, entry_visit_cb *visit, void *context);

/* The lowest entry from `position` on and up to `last` of which two writers have uploaded different
 * versions; *index is 0 if there is none. */
WARN_UNUSED enum status archived_log_find_fork(const struct archived_log *log, uint64_t position,
                                               uint64_t last, uint64_t *index);

#endif
