/* Keeps a topic's deduplication window working across the upgrade to feature level 4. A send that
 * may repeat a message from before the upgrade waits until that message has been read and compared
 * (decision 0016). Loop thread only. */
#ifndef BROKER_CORE_PRODUCE_SEND_REPEAT_H
#define BROKER_CORE_PRODUCE_SEND_REPEAT_H

#include "broker/core/replication/proposer.h"

/* A send operation that is written into the open batch, as its last one, but not yet ended. */
struct open_send {
    struct buf *entry;
    enum operation_type type;
    size_t begin; /* The operation's offset in the entry. */
    /* The offset of the operation's messages, which extend to the entry's end. */
    size_t messages_at;
};

/* Ends the operation and adds the waiter (copied), now or after comparing its messages with earlier
 * ones. For a duplicate or an error, the waiter is called without an operation, possibly before
 * this returns. */
void send_propose_unless_repeat(struct broker *broker, const struct open_send *send,
                                const struct waiter *waiter);

#endif
