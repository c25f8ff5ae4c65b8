/* Asks a consumer for a subscription that its pull names and no heartbeat has announced.
 *
 * The Java client skips a heartbeat while another is under way, and sends the next after 30 s. The
 * known filter cannot stand in, because it may drop messages that the new one wants. Loop thread
 * only. */
#ifndef BROKER_CORE_CONSUME_SUBSCRIPTION_INQUIRY_H
#define BROKER_CORE_CONSUME_SUBSCRIPTION_INQUIRY_H

#include "broker/core/consume/pulls.h"

enum { INQUIRY_HOLD_MS = 1000 };

/* The open requests to consumers for their subscriptions. Needs no closing, because each ends when
 * the broker closes its calls to clients. */
struct subscription_inquiries {
    struct list all; /* Oldest first. */
    size_t count;
    size_t held; /* The number of pulls that wait, over all inquiries. */
};

static inline void subscription_inquiries_init(struct subscription_inquiries *inquiries)
{
    list_init(&inquiries->all);
}

/* Holds the pull while its consumer is asked, and tells it to retry once the subscription has
 * reached `version`. Without a usable response within INQUIRY_HOLD_MS, the pull gets `rejection`.
 *
 * Returns false if the caller must reject the pull: it is no long poll, the consumer group has no
 * member here, the client has already failed to respond in that time, or too many pulls are
 * held. */
bool subscription_inquiry_hold(struct broker *broker, struct channel *channel,
                               const struct pull *pull, int64_t version, enum status rejection);

/* Asks without holding the pull, which is served unfiltered, so that the group's trail learns the
 * filter. Asks at most once for each version, and not if the consumer group has no member here. */
void subscription_inquiry_ask(struct broker *broker, struct channel *channel,
                              const struct pull *pull, int64_t version);

void subscription_inquiries_tick(struct broker *broker, uint64_t now_ms);

#endif
