/* What other parts need of process_client.c. Loop thread only. */
#ifndef BROKER_CORE_MANAGE_PROCESS_CLIENT_H
#define BROKER_CORE_MANAGE_PROCESS_CLIENT_H

#include "broker/core/channel/channel.h"

struct broker;

struct announcer {
    bool announcing; /* Another walk is to look for clients that the leader has not heard of. */
};

/* There is a new connection to the leader: start announcing. */
void client_announce_all(struct broker *broker);

/* While announcing: send the leader we are connected to the last heartbeats of the clients
 * connected here that it has not heard of, as many as it can take now. */
void client_announce(struct broker *broker);

#endif
