/* Fetches announced reads in parallel, ahead of the thread that needs them. Any thread. Private to
 * common/archive. */
#ifndef COMMON_ARCHIVE_READ_AHEAD_H
#define COMMON_ARCHIVE_READ_AHEAD_H

#include "common/archive/archive.h"

struct read_ahead;

/* A read of a range or, if `whole` is set, of a whole object of at most range.size bytes. */
struct wanted_read {
    const char *key;
    struct archive_range range;
    bool whole;
};

/* Performs one read: appends all its bytes, or nothing on failure. Called by many threads at
 * once. */
typedef enum status read_cb(void *context, struct object_call *call, const struct wanted_read *read,
                            struct buf *out);

/* Borrows `context` and `canceled`. */
struct read_ahead *read_ahead_new(read_cb *read, void *context, const atomic_bool *canceled);
/* Cancels the requests under way, and waits for them. Accepts NULL. */
void read_ahead_free(struct read_ahead *ahead);

/* Announces a read, and copies *read. `size` estimates the bytes that the result will occupy. */
void read_ahead_add(struct read_ahead *ahead, const struct wanted_read *read, size_t size);
void read_ahead_clear(struct read_ahead *ahead);

/* Waits for an announced read, and appends its bytes. False if it was not announced, has not begun
 * or has failed: the caller then reads by itself. */
bool read_ahead_take(struct read_ahead *ahead, const struct wanted_read *read, struct buf *out);

#endif
