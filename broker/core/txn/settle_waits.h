/* An operator's commit must first ask the other broker groups about duplicates. Its response is
 * held briefly here, so that it can report the outcome. Each request gets one response. Loop thread
 * only. */
#ifndef BROKER_CORE_TXN_SETTLE_WAITS_H
#define BROKER_CORE_TXN_SETTLE_WAITS_H

#include "broker/core/channel/request.h"
#include "broker/machine/machine.h"

/* The longest time for which a response is held. It is below the request timeout of every admin
 * tool. */
enum { SETTLE_WAIT_MS = 2000 };

struct settle_waits {
    struct list waits; /* The held responses (struct settle_wait). Owned. */
    size_t count;
    struct list rehearsals; /* The dry runs that have not responded yet (claim_rehearsal.c). */
    size_t rehearsal_count;
};

void settle_waits_init(struct settle_waits *waits);
/* Sends all held responses, at shutdown. */
void settle_waits_close(struct broker *broker);

/* Holds the response to an operator's commit, which has just been applied, until the transaction at
 * `position` has its final outcome. Copies `to`. Never fails: if too many are waiting, it responds
 * at once. */
void settle_waits_add(struct broker *broker, const struct reply_to *to, uint64_t position);

/* Sends the held responses whose outcome is known or whose time is up. Call it at the end of each
 * loop iteration. */
void settle_waits_turn(struct broker *broker);

/* Sends the response to an operator's commit: whether other broker groups are still being asked,
 * whether the message is a duplicate, and why. */
void settle_respond(struct broker *broker, const struct reply_to *to, enum transaction_claim claim,
                    const char *why);

#endif
