/* Asks a consumer for a subscription that its pull names and no heartbeat has announced.
 *
 * The Java client skips a heartbeat while another is under way, and sends the next after 30 s. The
 * known filter cannot stand in, because it may drop messages that the new one wants. Loop thread
 * only. */
#ifndef BROKER_CORE_CONSUME_SUBSCRIPTION_INQUIRY_H
#define BROKER_CORE_CONSUME_SUBSCRIPTION_INQUIRY_H

#include "broker/core/consume/pulls.h"

enum { INQUIRY_HOLD_MS = 1000 };

/* Ends with the broker's client calls. */
struct subscription_inquiries {
    struct list all; /* Oldest first. */
    size_t count;
    size_t held; /* Pulls, of all. */
};

static inline void subscription_inquiries_init(struct subscription_inquiries *inquiries)
{
    list_init(&inquiries->all);
}

/* Holds the pull, and tells it to come again once the subscription has reached `version`. Without a
 * usable response within INQUIRY_HOLD_MS it gets `rejection`. False if the caller is to reject it:
 * the pull does not wait, the group has no member here, the client has not responded in that time,
 * or too many are held. */
bool subscription_inquiry_hold(struct broker *broker, struct channel *channel,
                               const struct pull *pull, int64_t version, enum status rejection);

void subscription_inquiries_tick(struct broker *broker, uint64_t now_ms);

#endif
