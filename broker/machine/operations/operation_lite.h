/* The operations on lite queues, that is, lite topics and LMQs
 * (broker/features/lite/state/lite_state.h). All need feature level 3, and they share one body:
 *
 *   u8 action, a u32 whose meaning depends on the type, u64 offset, duration_ms, token and version;
 *   topic, names, group and client, each as u32 size and text; then one stored message, or nothing.
 *
 * Fields that a type does not use are 0 or empty. An empty topic stands for the LMQs. Pure. */
#ifndef BROKER_MACHINE_OPERATIONS_OPERATION_LITE_H
#define BROKER_MACHINE_OPERATIONS_OPERATION_LITE_H

#include "common/base/slice.h"

/* What each operation does:
 *
 *   LITE_MESSAGE  Stores `message` as MESSAGE does, and appends it to the lite queues `names` of
 *                 `topic`. STATUS_LITE_TOPIC_QUOTA if the topic would exceed `queue_quota` queues.
 *   LITE_SYNC     Changes the subscriptions of `client` in `group` as `action` says; `names` may
 *                 carry LITE_HOME_MARK. `token` is the stamp that another broker group gave an ADD,
 *                 or 0. The result's pop_ms is the stamp. STATUS_LITE_SUBSCRIPTION_QUOTA.
 *   LITE_POP      Delivers the messages in `offset_mask` to `client` for `duration_ms`. `token` is
 *                 the attempt id, as in POP. Result: pop_ms. STATUS_STALE unless the client may
 *                 read the queue, the group's cursor has `version`, and apply would choose the same
 *                 messages.
 *   LITE_SETTLE   Does `action` to the delivery of `offset` that was made at the time `token`.
 *                 STATUS_NOT_FOUND if that delivery has ended.
 *   LITE_SEEK     Moves `group` to `offset`, or the nearest offset that the queue has, and ends its
 *                 deliveries, as `action` says.
 *   LITE_SWEEP    Removes a bounded number of entries whose messages retention has deleted. If the
 *                 queue has had no message for `duration_ms` (0: no limit) or `action` deletes it,
 *                 removes any entries, and then the empty queue with its groups' offsets. Below
 *                 feature level 4, every empty queue is deleted. */

/* The actions of LITE_SEEK. Here and in enum lite_sweep_action, every value but 0 needs feature
 * level 4. */
enum lite_seek_action {
    LITE_SEEK_SET = 0,
    /* Sets the offset, and ignores commits until the consumer commits exactly this offset. */
    LITE_SEEK_RESET = 1,
    /* A consumer's commit. Fails with STATUS_INVALID_ARGUMENT beyond the queue's end. `token` is
     * `follows` of struct operation_commit. */
    LITE_SEEK_COMMIT = 2,
};

enum lite_sweep_action {
    LITE_SWEEP_TRIM = 0,
    /* Deletes the lite queue that was created at the log position `version`. STATUS_NOT_FOUND once
     * it is gone; on STATUS_STALE, propose it again. */
    LITE_SWEEP_DELETE = 1,
    /* For a passive mirror, from feature level 5 on: removes the queue's first entries that lie
     * below `offset` and were stored before the time `token`. STATUS_NOT_FOUND unless `version` is
     * 0 or the time of the queue's last message. Repeat it until the result has `gone` set. */
    LITE_SWEEP_MIRROR = 2,
};

enum lite_sync_action { /* The actions of LITE_SYNC, numbered as in the gRPC protocol. */
                        /* Adds subscriptions. In an exclusive group, this evicts their current
                         * owner. */
                        LITE_SYNC_ADD = 0,
                        LITE_SYNC_REMOVE = 1,
                        /* Replaces the client's subscriptions. Evicts no owner, and keeps those
                         * added moments ago. */
                        LITE_SYNC_REPLACE = 2,
                        LITE_SYNC_LEAVE = 3,
};

enum lite_settle_action {
    LITE_SETTLE_ACK = 0,
    LITE_SETTLE_CHANGE = 1, /* Makes the message due again after `duration_ms`. */
    LITE_SETTLE_RENEW = 2,  /* Like LITE_SETTLE_CHANGE, but leaves a suspended delivery as it is. */
    /* Like LITE_SETTLE_CHANGE, but the delivery does not count as an attempt. */
    LITE_SETTLE_SUSPEND = 3,
    /* If the delivery is due, stores `message` as a dead-letter message and acknowledges the
     * delivery. */
    LITE_SETTLE_BURY = 4,
};

struct operation_lite {
    uint8_t action;
    union { /* Operation types that are not named here leave this word 0. */
        /* LITE_MESSAGE: the most lite queues that the topic may have; 0 means no limit. */
        uint32_t queue_quota;
        uint32_t offset_mask; /* LITE_POP: bit i stands for `offset` + i. */
        uint32_t drops_queue; /* LITE_SWEEP_MIRROR: if 1, a queue that ends up empty is deleted. */
    };
    int64_t offset;
    uint64_t duration_ms;
    uint64_t token;
    uint64_t version;
    struct slice topic;
    /* The name of one lite queue; for LITE_MESSAGE and LITE_SYNC, a list of names
     * (lite_names.h). */
    struct slice names;
    struct slice group;
    struct slice client;
    struct slice message;
};

/* Estimates how many bytes the operation takes in an entry. */
static inline size_t operation_lite_size(const struct operation_lite *lite)
{
    return 64 + lite->topic.size + lite->names.size + lite->group.size + lite->client.size +
           lite->message.size;
}

#endif
