/* Keeps a topic's window across the upgrade to feature level 4: a send that may repeat an earlier
 * message waits until that has been read and compared (decision 0016). Loop thread only. */
#ifndef BROKER_CORE_PRODUCE_SEND_REPEAT_H
#define BROKER_CORE_PRODUCE_SEND_REPEAT_H

#include "broker/core/replication/proposer.h"

/* The proposer's last operation, written but not yet ended. */
struct open_send {
    struct buf *entry;
    enum operation_type type;
    size_t begin;       /* Offsets in the entry: of the operation, */
    size_t messages_at; /* and of its messages, which reach to the end. */
};

/* Ends the operation and adds the waiter (copied), now or after the comparison. For a repeat or an
 * error, the waiter is called without an operation, possibly before this returns. */
void send_propose_unless_repeat(struct broker *broker, const struct open_send *send,
                                const struct waiter *waiter);

#endif
