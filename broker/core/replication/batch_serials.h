/* Gives serials (ids by which apply recognizes a repeat) to the operations of a batch. An operation
 * gets its client's serial, or else on a follower one of the follower's own. The follower can then
 * repeat the batch to the next leader. Private to the proposer; loop thread only. */
#ifndef BROKER_CORE_REPLICATION_BATCH_SERIALS_H
#define BROKER_CORE_REPLICATION_BATCH_SERIALS_H

#include "broker/core/replication/proposer.h"

/* Gives a serial to the operation that was just added, if it needs one. Returns true if it has
 * appended a SERIAL operation, for which the caller must add a waiter. */
bool batch_number_last(struct proposer *proposer, struct batch *batch, enum operation_type type);

static inline bool batch_is_repeatable(const struct batch *batch)
{
    return batch->unnumbered_count == 0;
}

/* Call this before a batch is handed to a leader. If an earlier leader may have logged the batch,
 * this updates the age of the first attempt in its serials. */
void batch_age_serials(struct batch *batch, uint64_t now_ms);

/* Returns the status to report to a waiter whose operation failed. That is STATUS_UNKNOWN_OUTCOME
 * if an earlier attempt at the batch may still have been applied. */
enum status batch_failure(struct proposer *proposer, const struct batch *batch,
                          const struct waiter *waiter, const struct operation_result *result);

#endif
