/* The operations of backup and restore (broker/features/backup), from feature level 3 on. Integers
 * are little-endian. Pure. */
#ifndef BROKER_MACHINE_OPERATIONS_OPERATION_BACKUP_H
#define BROKER_MACHINE_OPERATIONS_OPERATION_BACKUP_H

#include "common/base/buf.h"

/* What a BACKUP operation does. Fields that an action does not mention are 0. A writer is the
 * random id under which one leader uploads; BACKUP_CLAIM and the later actions fail with
 * STATUS_STALE unless `writer` is the current one. */
enum backup_action {
    /* `writer` becomes the uploader. If the group has no backup yet, one begins in the archive
     * folder `lineage`. Fails with STATUS_STALE if a leader of a later `term` has taken over. */
    BACKUP_BEGIN = 1,
    BACKUP_RESTORED = 2, /* Written by a restore: the group stops using its old archive folder. */
    /* The uploading leader found no other writer in the archive folder, and has signed in there. */
    BACKUP_CLAIM = 3,
    /* The uploading leader found another writer in its archive folder, so the group continues in
     * the new folder `lineage`. */
    BACKUP_FORK = 4,
    /* Records an upload of the entries from `first_index`, which begins at `first_position`, to
     * `index`, which ends at `position`. No later entry is older than `time_ms`. Fails with
     * STATUS_STALE unless the archived log ended with entry `after`. */
    BACKUP_LOG = 5,
    /* Records an upload of a checkpoint of `size` bytes at `index`, which needs the log from
     * `position` on. */
    BACKUP_CHECKPOINT = 6,
    BACKUP_EXPIRE = 7, /* The archived log below `position` is about to be deleted. */
    BACKUP_REWIND = 8, /* Objects are missing from the archive, so the upload begins again. */
};

/* BACKUP body: u8 action, then the other fields in this order. */
struct operation_backup {
    enum backup_action action;
    uint64_t writer;
    uint64_t lineage;
    uint64_t term;
    uint64_t first_index;
    uint64_t first_position;
    uint64_t index;
    uint64_t position;
    uint64_t time_ms;
    uint64_t size;
    uint64_t after;
};

enum { BACKUP_BODY_SIZE = 81, REFILL_PREFIX_SIZE = 14 /* Bytes before the topic in a REFILL. */ };

/* REFILL appends the messages of a restored topic to a queue, keeping their offsets and store
 * times. It fails with STATUS_MIRROR_OFFSET unless the queue ends at `offset` or has never had a
 * message. Its result is a `message` whose queue_offset is the queue's end.
 * Body: u64 offset, u32 queue_id, u16 size and `topic`, `messages`. */
struct operation_refill {
    int64_t offset;
    int32_t queue_id;
    struct slice topic;
    /* Stored messages whose store port is IMPORTED_STORE_PORT; may be empty. */
    struct slice messages;
};

/* REFILL_LITE (feature level 4) appends the messages of a restored topic that has lite topics,
 * whose order spans the topic's queues. Each message names its queue and its offset there. A
 * message that the queue already has is skipped, and one that would leave a gap fails the operation
 * with STATUS_MIRROR_OFFSET.
 * Body: u16 size and `topic`, then `messages`. A u64 precedes each message: its offset in its lite
 * topic, which is used only for that lite topic's first message, or REFILL_NOT_LITE. */
struct operation_refill_lite {
    struct slice topic;
    struct slice messages;
};

#define REFILL_NOT_LITE UINT64_MAX

#endif
