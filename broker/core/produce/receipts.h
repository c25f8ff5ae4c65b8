/* Logs a "receipt" for each timer (delayed message) whose send this replica has acknowledged. With
 * them, a recall under any leader can tell deliberate sends from the copies that retries left
 * (decision 0086). A receipt that cannot be logged is dropped. Loop thread only. */
#ifndef BROKER_CORE_PRODUCE_RECEIPTS_H
#define BROKER_CORE_PRODUCE_RECEIPTS_H

#include "common/base/buf.h"

struct broker;

/* A receipt is logged only if the connection stays open this long after the response. One that
 * breaks sooner may have lost the response. */
enum { RECEIPT_HOLD_MS = 300 };

/* The receipts that wait to be logged. Valid and empty when zeroed. */
struct receipts {
    struct buf held; /* An array of struct held, oldest first. */
};

/* Call when the response to a timer's send goes out. `sent_ms` is the monotonic time of the
 * request. */
void receipts_add(struct broker *broker, uint64_t channel_id, uint64_t position, uint64_t due_ms,
                  uint64_t sent_ms);
/* Call when a client announces its shutdown. It will retry nothing, so its receipts are logged even
 * if its connection closes. */
void receipts_on_leaving(struct broker *broker, uint64_t channel_id);
void receipts_tick(struct broker *broker);

#endif
