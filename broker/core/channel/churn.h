/* Notices consumer groups whose members keep coming and going. The leader tallies that as mishaps
 * (client_mishaps.h). Loop thread only. */
#ifndef BROKER_CORE_CHANNEL_CHURN_H
#define BROKER_CORE_CHANNEL_CHURN_H

#include "broker/core/channel/client_mishaps.h"

void churn_on_joined(struct broker *broker, const struct membership *member);
/* Call before a closed connection's memberships are dropped. */
void churn_on_closing(struct broker *broker, const struct channel *channel);

/* Whether a mishap of OBSERVED_CONSUMERS_CHURN or OBSERVED_CONSUMERS_CRASH is more than restarts
 * and failovers cause. */
bool churn_is_excessive(const struct mishap *mishap);

#endif
