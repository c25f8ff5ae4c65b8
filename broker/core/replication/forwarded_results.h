/* Batches on their way from a follower to the leader, and their results on the way back.
 *
 * The request's body is the entry as it would go into the log; the answer's body holds one
 * fixed-size record per operation (operation_result.h). */
#ifndef BROKER_CORE_REPLICATION_FORWARDED_RESULTS_H
#define BROKER_CORE_REPLICATION_FORWARDED_RESULTS_H

#include "broker/machine/operations/operation_result.h"

struct proposer;
struct batch;

/* Append the frame of a REQUEST_RAFTMQ_PROPOSE. Copies entry. `term` is FIELD_FORWARD_TERM, or 0.
 */
void forwarded_batch_encode(int32_t opaque, uint64_t term, struct slice entry, struct buf *out);

/* Hand the results of an answer to the batch's waiters; false (none called) if the body does not
 * hold exactly one result for each. */
bool forwarded_results_deliver(struct proposer *proposer, struct batch *batch, struct slice body);

#endif
