/* Bounds the bytes that clients make the gateway hold. Gateway thread. */
#ifndef BROKER_GRPC_TRANSPORT_BUDGET_H
#define BROKER_GRPC_TRANSPORT_BUDGET_H

#include "broker/grpc/transport/connection.h"

/* Whether the connection may hold `size` more bytes. */
bool budget_allows(const struct connection *connection, size_t size);

/* Whether to stop fetching messages for it, which leaves capacity for acknowledgements. */
bool budget_congested(const struct connection *connection);

/* Set what one holder is charged. The connection is NULL once it has closed. */
void budget_charge(struct gateway *gateway, struct connection *connection, size_t *charged,
                   size_t size);

/* The connection has authenticated. */
void budget_admit(struct connection *connection);

#endif
