/* Consumer offsets on their way into the log: one small operation each, in whatever batch is open.
 * Progress that nobody waits for takes the way of progress.h instead. Loop thread only. */
#ifndef BROKER_CORE_CONSUME_OFFSET_COMMIT_H
#define BROKER_CORE_CONSUME_OFFSET_COMMIT_H

#include "broker/core/replication/proposer.h"
#include "broker/machine/operation.h"

/* Propose an offset unless the state already has it (STATUS_OK: the waiter is not called).
 * `waiter` NULL: nobody waits. Errors as proposer_begin(); STATUS_PENDING if it was taken. */
WARN_UNUSED enum status offset_commit_propose(struct broker *broker,
                                              const struct offset_commit *commit,
                                              const struct waiter *waiter);

/* The same for the offset in a pull. If it is not taken, the next pull repeats it. */
void offset_commit_carry(struct broker *broker, const struct offset_commit *commit);

struct commit_source {
    bool periodic; /* The client repeats the commit by a timer. */
    bool oneway;   /* It is a consumer's, and gets no response. */
};

/* The same for a client's explicit commit, which may also lower the offset (decision 0031).
 * The queue must exist. Further errors:
 * STATUS_NO_LEADER  it would, but this replica is out of touch with its group. */
WARN_UNUSED enum status offset_set_propose(struct broker *broker,
                                           const struct offset_commit *commit,
                                           struct commit_source source,
                                           const struct waiter *waiter);

/* The commit of a consumer that has pulled past `popped`, the first message of the queue that its
 * group has popped and not acknowledged. It ends those deliveries, and the group goes on at the
 * commit. Needs feature level 2. Returns as offset_set_propose(). */
enum status offset_take_over(struct broker *broker, const struct offset_commit *commit,
                             int64_t popped, const struct waiter *waiter);

#endif
