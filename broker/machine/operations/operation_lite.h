/* The operations on lite queues (lite_state.h), all of feature level 3. They share one body:
 *
 *   u8 action, a u32 whose meaning depends on the type, u64 offset, duration_ms, token and version;
 *   topic, names, group and client, each as u32 size and text; then one stored message, or nothing.
 *
 * A field that a type does not name is 0 or empty. An empty topic stands for the LMQs. Pure. */
#ifndef BROKER_MACHINE_OPERATIONS_OPERATION_LITE_H
#define BROKER_MACHINE_OPERATIONS_OPERATION_LITE_H

#include "common/base/slice.h"

/* LITE_MESSAGE  Stores `message` as MESSAGE does, and appends it to the queues `names` of `topic`.
 *               STATUS_LITE_TOPIC_QUOTA if the topic would have more queues than `queue_quota`.
 * LITE_SYNC     Changes the subscriptions of `client` in `group` by `action`; `names` may carry
 *               LITE_HOME_MARK. `token` is the stamp that another broker group gave an ADD, or 0.
 *               Result: pop_ms is the stamp. STATUS_LITE_SUBSCRIPTION_QUOTA.
 * LITE_POP      Delivers the messages of `offset_mask` to `client` for `duration_ms`.
 *               `token` is its attempt, as in POP. Result: pop_ms; STATUS_STALE unless the
 *               client may read the queue, the cursor has `version`, and its choice is the same.
 * LITE_SETTLE   Does `action` to the delivery of `offset` at the time `token`.
 *               STATUS_NOT_FOUND if that delivery is over.
 * LITE_SEEK     Puts `group` at `offset`, or the nearest that the queue has, and ends its
 *               deliveries, as `action` says.
 * LITE_SWEEP    Removes some of what retention has cut; or of all, if the queue has had no message
 *               for `duration_ms` (0: no limit) or `action` deletes it. Such a queue goes once it
 *               is empty, with its groups' offsets. Below feature level 4, every empty one does. */

/* In both, all but 0 need feature level 4. */
enum lite_seek_action {
    LITE_SEEK_SET = 0,
    LITE_SEEK_RESET = 1,  /* Until a COMMIT of this very offset, others change nothing. */
    LITE_SEEK_COMMIT = 2, /* STATUS_INVALID_ARGUMENT beyond the end. */
};

enum lite_sweep_action {
    LITE_SWEEP_TRIM = 0,
    /* The queue that was born at `version`. STATUS_NOT_FOUND once it is gone; STATUS_STALE: repeat.
     */
    LITE_SWEEP_DELETE = 1,
    /* Feature level 5, in a passive mirror: the first entries that lie below `offset` and were
     * stored before `token`. STATUS_NOT_FOUND unless `version` is 0 or the time of its last
     * message. Repeat it until the result is `gone`. */
    LITE_SWEEP_MIRROR = 2,
};

enum lite_sync_action {                    /* Numbered as in gRPC. */
                        LITE_SYNC_ADD = 0, /* In an exclusive group it evicts the owner. */
                        LITE_SYNC_REMOVE = 1,
                        LITE_SYNC_REPLACE =
                            2, /* It evicts nobody, and keeps what was added moments ago. */
                        LITE_SYNC_LEAVE = 3,
};

enum lite_settle_action {
    LITE_SETTLE_ACK = 0,
    LITE_SETTLE_CHANGE = 1,  /* It is due after duration_ms. */
    LITE_SETTLE_RENEW = 2,   /* The same, unless it is suspended. */
    LITE_SETTLE_SUSPEND = 3, /* As CHANGE, and the delivery is no attempt. */
    LITE_SETTLE_BURY = 4,    /* If it is due: stores `message`, and acknowledges. */
};

struct operation_lite {
    uint8_t action;
    union {                   /* The other types leave it 0. */
        uint32_t queue_quota; /* LITE_MESSAGE; 0: no limit. */
        uint32_t offset_mask; /* LITE_POP: bit i stands for `offset` + i. */
        uint32_t drops_queue; /* LITE_SWEEP_MIRROR: if it is 1, a queue that ends up empty goes. */
    };
    int64_t offset;
    uint64_t duration_ms;
    uint64_t token;
    uint64_t version;
    struct slice topic;
    struct slice names; /* One; for LITE_MESSAGE and LITE_SYNC a list (lite_names.h). */
    struct slice group;
    struct slice client;
    struct slice message;
};

/* Its bytes in an entry, about. */
static inline size_t operation_lite_size(const struct operation_lite *lite)
{
    return 64 + lite->topic.size + lite->names.size + lite->group.size + lite->client.size +
           lite->message.size;
}

#endif
