/* What holds for the proposer's batches between two callbacks of the loop. Loop thread only. */
#ifndef BROKER_CORE_REPLICATION_BATCH_INVARIANTS_H
#define BROKER_CORE_REPLICATION_BATCH_INVARIANTS_H

#include "broker/core/replication/proposer.h"

/* Checks each ready, proposed and forwarded batch, and their totals. Returns the broken rule or
 * NULL (common/base/invariant.h). */
const char *proposer_invariants(const struct proposer *proposer);

#endif
