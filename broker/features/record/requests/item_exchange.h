/* How an item leaves one log and enters another, whose feature levels may differ. Loop thread only.
 */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_ITEM_EXCHANGE_H
#define BROKER_FEATURES_RECORD_REQUESTS_ITEM_EXCHANGE_H

#include "broker/core/broker.h"
#include "broker/machine/items/items.h"

/* Appends it as sync_put_item() does, unless a peer of this feature level cannot take it. */
void item_offer(const struct machine *machine, const struct item *item, uint64_t level,
                struct buf *out);

/* Proposes what is news in a peer's ITEM_MERGE. The result is STATUS_BUSY if the item must be
 * offered again. Errors: STATUS_STALE, nothing is news; those of proposer_begin(). */
WARN_UNUSED enum status item_take(struct broker *broker, const struct operation_item *offered,
                                  const struct waiter *waiter);

/* Errors: those of proposer_begin(). */
WARN_UNUSED enum status item_propose(struct broker *broker, const struct operation_item *item,
                                     const struct waiter *waiter);

#endif
