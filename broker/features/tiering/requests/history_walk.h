/* Reads a queue of a state machine that no broker runs on, with its history: for restores and
 * checks. Blocks; the machine's thread only. machine_packs() lists the packs of a state, which
 * needs those with live runs, and pack_names.h names their objects. */
#ifndef BROKER_FEATURES_TIERING_REQUESTS_HISTORY_WALK_H
#define BROKER_FEATURES_TIERING_REQUESTS_HISTORY_WALK_H

#include "broker/features/tiering/state/packs.h"
#include "common/archive/archive.h"

struct history_walk {
    struct machine *machine;
    struct archive *archive; /* NULL: there is none. */
    struct object_call *call;
    const char *group;
    void *context;
    /* Bytes of the log, at or above the machine's log_first. */
    enum status (*read)(void *context, uint64_t position, size_t size, uint8_t *to);
    /* The message is as a pull returns it, but its store host is zero; it is borrowed, and may be
     * changed. Any result but STATUS_OK ends the walk with it. */
    enum status (*visit)(void *context, int64_t offset, const struct index_entry *entry,
                         uint8_t *message);
};

/* Visits the retained messages from `offset` on. The offsets of a gap are passed over.
 * Errors: STATUS_CORRUPT; STATUS_HISTORY_UNAVAILABLE without an archive; those of the store, of
 * archive_read() and of the callbacks. */
WARN_UNUSED enum status history_walk_queue(const struct history_walk *walk,
                                           const struct queue *queue, int64_t offset);

/* The same, one message at a time. Zero it, and set the first two. */
struct history_cursor {
    const struct queue *queue;
    int64_t offset; /* Of the message that was read, or else of the first that is wanted. */
    struct index_entry entry;
    uint8_t *message;    /* As for visit(). NULL before the first message, and behind the last. */
    struct pack_run run; /* private: the one that `bytes` holds, unless its count is 0. */
    struct buf bytes;    /* private */
};

/* Errors as above. */
WARN_UNUSED enum status history_cursor_next(const struct history_walk *walk,
                                            struct history_cursor *cursor);
void history_cursor_close(struct history_cursor *cursor);

/* `count` messages that a walk reads together, the first of which is visible at `position`. They
 * are a part of `run`, or if that is NULL one message whose bytes the log has at `source`. */
struct history_source {
    int64_t offset;
    int64_t count;
    uint64_t position;
    const struct pack_run *run;
    uint64_t source;
};

/* False ends the survey. */
typedef bool history_source_cb(void *context, const struct history_source *source);

/* Tells what a walk from `offset` on would read, by the state alone. Errors: those of the store. */
WARN_UNUSED enum status history_sources(struct machine *machine, const struct queue *queue,
                                        int64_t offset, history_source_cb *visit, void *context);

/* Reads a whole pack of the archive, and checks it against the state.
 * Errors as archive_get(), always with a reason. */
WARN_UNUSED enum status history_verify_pack(struct archive *archive, struct object_call *call,
                                            const char *group, const struct pack *pack);

#endif
