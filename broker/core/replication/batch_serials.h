/* The serials of a batch. An operation has its client's serial, or on a follower one of that
 * replica's. A follower can then repeat the batch to the next leader. Private to the proposer; loop
 * thread only. */
#ifndef BROKER_CORE_REPLICATION_BATCH_SERIALS_H
#define BROKER_CORE_REPLICATION_BATCH_SERIALS_H

#include "broker/core/replication/proposer.h"

/* Gives a serial to the operation that was just added, if it is to have one. True if it has
 * appended a SERIAL, which needs a waiter. */
bool batch_number_last(struct proposer *proposer, struct batch *batch, enum operation_type type);

static inline bool batch_is_repeatable(const struct batch *batch)
{
    return batch->unnumbered_count == 0;
}

/* Before a batch leaves: if it is in doubt, its serials say for how long. */
void batch_age_serials(struct batch *batch, uint64_t now_ms);

/* What a waiter is told of a failure, which says nothing about an earlier attempt. */
enum status batch_failure(struct proposer *proposer, const struct batch *batch,
                          const struct waiter *waiter, const struct operation_result *result);

#endif
