/* A topic that a send has created comes to all broker groups (decision 0064).
 *
 * Its group names it in its report. If no other group has the topic, the record leaves each an
 * intent with STAMP_WEAK, on which that group does what a send to it would do. Loop thread only. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_FIRST_USE_H
#define BROKER_FEATURES_RECORD_REQUESTS_FIRST_USE_H

#include "broker/core/broker.h"
#include "broker/machine/items/items.h"
#include "common/remoting/cluster/topology.h"

/* In GROUP_SYNC: those of the reported topics that a send has created, each followed by `;`. */
#define FIELD_FIRST_USE "firstUse"

enum {
    FIRST_USE_FIELD_TARGET = 4096, /* Bytes after which a report takes no further item. */
    /* Spreading an older topic would move the ordering keys of producers that have settled. */
    FIRST_USE_AGE_MAX_MS = 60 * 60 * 1000,
};

/* In a broker group. Appends the item's name if it is a young topic as a send created it. */
void first_use_note(const struct broker *broker, const struct item *item, struct buf *names);

/* In the record: is this item of group `number`, which is not mirrored yet, to be spread? */
bool first_use_spreads(const struct machine *machine, const struct topology *topology,
                       int32_t number, const struct operation_item *reported, struct slice names);

/* In the record: has a deletion overtaken this intent for the item `inner` of group `number`? False
 * for all other kinds of intent. */
bool first_use_is_void(const struct machine *machine, const struct topology *topology,
                       int32_t number, const struct item *intent, struct slice inner);

static inline bool first_use_is_offered(const struct operation_item *item)
{
    return item->key.data[0] == ITEM_TOPIC && item->stamp == STAMP_WEAK && item->value.size > 0;
}

/* In a broker group: proposes the topic of such an offer.
 * Errors: STATUS_STALE  it is there, or a send could not create it; those of proposer_begin(). */
WARN_UNUSED enum status first_use_take(struct broker *broker, const struct operation_item *offered,
                                       const struct waiter *waiter);

#endif
