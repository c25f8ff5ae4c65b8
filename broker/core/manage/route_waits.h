/* Responses that wait until the nameserver routes a new topic to this group. A client that asks too
 * early finds no route and does not ask again for 30 s. Loop thread only. */
#ifndef BROKER_CORE_MANAGE_ROUTE_WAITS_H
#define BROKER_CORE_MANAGE_ROUTE_WAITS_H

#include "broker/core/channel/request.h"

struct route_waits {
    struct list waits;
    size_t count;
};

void route_waits_init(struct route_waits *waits);

/* Call after all nameserver requests have ended. */
void route_waits_close(struct route_waits *waits);

/* Respond with success once the topic has a route, or after a second. Returns STATUS_PENDING, or
 * STATUS_OK if waiting is of no use and the caller responds. */
enum status route_waits_add(struct broker *broker, const struct reply_to *to,
                            const struct name *topic);

/* Call at the end of each loop iteration. */
void route_waits_turn(struct broker *broker);

#endif
