/* Bounds the bytes that clients make the gateway hold. Gateway thread. */
#ifndef BROKER_GRPC_TRANSPORT_BUDGET_H
#define BROKER_GRPC_TRANSPORT_BUDGET_H

#include "broker/grpc/transport/connection.h"

/* Whether the connection may hold `size` more bytes. */
bool budget_allows(const struct connection *connection, size_t size);

/* Returns true if the gateway should stop fetching messages for the connection, so that memory is
 * left for acknowledgements. */
bool budget_congested(const struct connection *connection);

/* Changes the bytes charged to one call or session from *charged to `size`. `connection` is NULL
 * once it has closed. */
void budget_charge(struct gateway *gateway, struct connection *connection, size_t *charged,
                   size_t size);

/* Call when the connection has authenticated, which lifts the limits on anonymous connections. */
void budget_admit(struct connection *connection);

#endif
