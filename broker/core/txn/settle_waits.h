/* Operators' commits that wait briefly for their claim, so that the response can tell the outcome.
 * Each gets one response. Loop thread only. */
#ifndef BROKER_CORE_TXN_SETTLE_WAITS_H
#define BROKER_CORE_TXN_SETTLE_WAITS_H

#include "broker/core/channel/request.h"
#include "broker/machine/machine.h"

enum { SETTLE_WAIT_MS = 2000 }; /* Below the request timeout of every admin tool. */

struct settle_waits {
    struct list waits; /* Owned. */
    size_t count;
    struct list rehearsals; /* Of claim_rehearsal.c. */
    size_t rehearsal_count;
};

void settle_waits_init(struct settle_waits *waits);
/* Responds to all that wait. */
void settle_waits_close(struct broker *broker);

/* The commit of the half message at `position` has been applied. Copies `to`. Never fails: when too
 * many wait, it responds at once. */
void settle_waits_add(struct broker *broker, const struct reply_to *to, uint64_t position);

/* At the end of each loop iteration. */
void settle_waits_turn(struct broker *broker);

/* The response itself. */
void settle_respond(struct broker *broker, const struct reply_to *to, enum transaction_claim claim,
                    const char *why);

#endif
