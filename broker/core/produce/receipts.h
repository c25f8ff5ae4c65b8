/* Logs which timers this replica has acknowledged, so that a recall under any leader can tell them
 * from the copies that retries left (decision 0086). A receipt that cannot be logged is dropped.
 * Loop thread only. */
#ifndef BROKER_CORE_PRODUCE_RECEIPTS_H
#define BROKER_CORE_PRODUCE_RECEIPTS_H

#include "common/base/buf.h"

struct broker;

/* A connection that breaks sooner may have lost the response. */
enum { RECEIPT_HOLD_MS = 300 };

/* Zero is empty. */
struct receipts {
    struct buf held; /* By age. */
};

/* The response for a timer goes out now. `sent_ms` is the monotonic time of its request. */
void receipts_add(struct broker *broker, uint64_t channel_id, uint64_t position, uint64_t due_ms,
                  uint64_t sent_ms);
/* This client is shutting down, so it retries nothing when its connection closes. */
void receipts_on_leaving(struct broker *broker, uint64_t channel_id);
void receipts_tick(struct broker *broker);

#endif
