/* Responses to changes of topics. They wait until the nameservers have the new routes, because a
 * client that asks too early finds the old route and does not ask again for 30 s.
 *
 * The change is committed by then, so the response is a success whatever the nameservers do: it
 * waits for a second at most. Loop thread only. */
#ifndef BROKER_CORE_METADATA_ROUTE_REPLIES_H
#define BROKER_CORE_METADATA_ROUTE_REPLIES_H

#include "broker/core/channel/request.h"

/* At most ROUTE_REPLIES_MAX responses wait for the nameservers; further ones are sent at once. */
enum { ROUTE_REPLIES_MAX = 1024, ROUTE_REPLY_WAIT_MS = 1000 };

struct route_replies {
    struct list waiting; /* Oldest first. */
    size_t count;
};

void route_replies_init(struct route_replies *replies);
/* Call after the proposer is closed. */
void route_replies_close(struct route_replies *replies);

/* Responds with the status. A failure is sent at once, and a success when all route changes so far
 * are registered with the nameservers. */
void route_replies_add(struct broker *broker, const struct reply_to *to, enum status status);

/* Call at the end of each loop iteration. */
void route_replies_turn(struct broker *broker);

#endif
