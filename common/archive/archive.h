/* The archive: objects that are encrypted and authenticated, in an object store.
 *
 * An object is sealed in chunks and bound to its name, so any range can be read, and bytes that
 * were changed, cut off or moved to another name are never returned. Sizes and offsets are those of
 * the plain bytes. Every call blocks, and any thread may call at any time.
 *
 * Errors of all calls: those of object_store.h, with the reason in call->error. */
#ifndef COMMON_ARCHIVE_ARCHIVE_H
#define COMMON_ARCHIVE_ARCHIVE_H

#include "common/archive/object_store.h"
#include "common/base/limits.h"

enum {
    ARCHIVE_CHUNK_SIZE = LIMITS_PICK(64 * 1024, 2048), /* A read fetches whole chunks. */
    ARCHIVE_OBJECT_MAX = 256 * 1024 * 1024,
};

struct archive;

struct archive_options {
    struct object_store_options store;
    const char *key_file; /* As a cluster key's file; the first key seals. Read once. */
    bool read_only;       /* Every put and remove fails with STATUS_DENIED. */
};

/* Contacts nobody. Errors: STATUS_INVALID_ARGUMENT. */
WARN_UNUSED enum status archive_open(const struct archive_options *options,
                                     struct object_call *call, struct archive **out);
/* The same on a store that is open already. Takes the store, also if it fails. */
WARN_UNUSED enum status archive_open_on(struct object_store *store,
                                        const struct archive_options *options,
                                        struct object_call *call, struct archive **out);
/* No call may be under way. Accepts NULL. */
void archive_close(struct archive *archive);

/* Creates or replaces an object of at most ARCHIVE_OBJECT_MAX bytes. Waits as the write rate
 * demands, and then holds a sealed copy. The key must satisfy object_key_valid(). */
WARN_UNUSED enum status archive_put(struct archive *archive, struct object_call *call,
                                    const char *key, struct slice bytes);

/* Appends a whole object of at most size_max bytes, or nothing.
 * Errors: STATUS_NOT_FOUND; STATUS_CORRUPT  also if it is larger;
 *         STATUS_DENIED  also if the key file lacks the key that sealed it. */
WARN_UNUSED enum status archive_get(struct archive *archive, struct object_call *call,
                                    const char *key, size_t size_max, struct buf *out);

struct archive_range {
    uint64_t offset;
    size_t size;
    /* So that no request reaches beyond the end: some stores respond to that with all of it. */
    uint64_t object_size;
};

/* Appends exactly the range, or nothing. Errors as archive_get(); a range beyond the end is
 * STATUS_CORRUPT. */
WARN_UNUSED enum status archive_read(struct archive *archive, struct object_call *call,
                                     const char *key, struct archive_range range, struct buf *out);

/* Reading ahead, for a program that reads much in a known order. From this call on, threads fetch
 * what is announced, in that order and within a bounded window, and the matching archive_get() or
 * archive_read() takes it. Without it, announcements have no effect. Borrows `canceled`. */
void archive_read_ahead(struct archive *archive, const atomic_bool *canceled);
/* `size` is about the object's, and counts against the window. */
void archive_expect_object(struct archive *archive, const char *key, size_t size_max, size_t size);
void archive_expect_range(struct archive *archive, const char *key, struct archive_range range);
/* Drops what was announced and not taken. */
void archive_expect_nothing(struct archive *archive);

/* As in object_store.h. Objects with invalid keys are left out. */
WARN_UNUSED enum status archive_list(struct archive *archive, struct object_call *call,
                                     const char *prefix, object_visit_cb *visit, void *context);
WARN_UNUSED enum status archive_remove(struct archive *archive, struct object_call *call,
                                       const char *key);

/* Since it was opened. */
struct archive_counters {
    uint64_t requests;
    uint64_t failures; /* Without STATUS_NOT_FOUND and STATUS_CANCELED. */
    uint64_t corrupt;
    uint64_t bytes_written;
    uint64_t bytes_read;
};
struct archive_counters archive_counters(const struct archive *archive);

#endif
