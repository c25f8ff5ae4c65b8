/* The operations of backups (backup.h), from feature level 3 on. Integers are little-endian. Pure.
 */
#ifndef BROKER_MACHINE_OPERATIONS_OPERATION_BACKUP_H
#define BROKER_MACHINE_OPERATIONS_OPERATION_BACKUP_H

#include "common/base/buf.h"

/* A field that an action does not name is 0. From BACKUP_CLAIM on, an action fails with
 * STATUS_STALE unless `writer` is the current one. */
enum backup_action {
    /* `writer` takes over, and `lineage` begins if there is none. STATUS_STALE if a leader of a
     * later `term` has taken over. */
    BACKUP_BEGIN = 1,
    BACKUP_RESTORED = 2, /* Written by a restore: the group leaves its lineage. */
    BACKUP_CLAIM = 3,    /* The writer has found no foreign writer, and has signed in. */
    BACKUP_FORK = 4,     /* It has found one: the group continues in the new `lineage`. */
    /* The entries from `first_index`, at `first_position`, to `index`, which ends at `position`,
     * are archived. No later entry is older than `time_ms`. STATUS_STALE unless the archived log
     * ended with entry `after`. */
    BACKUP_LOG = 5,
    /* A checkpoint of `size` bytes at `index` is archived. It needs the log from `position` on. */
    BACKUP_CHECKPOINT = 6,
    BACKUP_EXPIRE = 7, /* The archived log below `position` is about to be deleted. */
    BACKUP_REWIND = 8, /* Objects are missing: the upload begins again. */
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

enum { BACKUP_BODY_SIZE = 81, REFILL_PREFIX_SIZE = 14 /* What precedes the topic. */ };

/* REFILL appends the messages of a restored topic, with their offsets and store times, to a queue
 * that ends at `offset` or has never had a message. Otherwise it fails with STATUS_MIRROR_OFFSET.
 * Result: message, whose queue_offset is the queue's end.
 * Body: u64 offset, u32 queue_id, u16 size and `topic`, `messages`. */
struct operation_refill {
    int64_t offset;
    int32_t queue_id;
    struct slice topic;
    struct slice messages; /* Stored messages with IMPORTED_STORE_PORT; may be empty. */
};

/* REFILL_LITE, of feature level 4, does that for a topic with lite topics, whose order spans its
 * queues. Each message names its queue and its offset there. One that the queue has already is
 * skipped, and one that would leave a gap fails the operation with STATUS_MIRROR_OFFSET.
 * Body: u16 size and `topic`; `messages`, each after a u64: its offset in its lite topic, which
 * counts only for that topic's first message, or REFILL_NOT_LITE. */
struct operation_refill_lite {
    struct slice topic;
    struct slice messages;
};

#define REFILL_NOT_LITE UINT64_MAX

#endif
