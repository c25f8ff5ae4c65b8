/* The gRPC gateway: translates RocketMQ 5's MessagingService to remoting requests.
 * It does no I/O and keeps nothing that must survive it. Everything runs on one thread. */
#ifndef BROKER_GRPC_GATEWAY_H
#define BROKER_GRPC_GATEWAY_H

#include "broker/grpc/gateway_state.h"

/* Borrows ports and settings for life. */
void gateway_init(struct gateway *gateway, const struct gateway_ports *ports,
                  const struct settings *settings, struct random random);

/* Run what is due and write output. Call after any event; returns the ms until the next call. */
uint64_t gateway_turn(struct gateway *gateway);

/* Tell clients to take new calls elsewhere, and disconnect them once their calls have ended. */
void gateway_drain(struct gateway *gateway);
/* Close all connections. */
void gateway_disconnect(struct gateway *gateway);
/* After all connections have closed and all requests have ended. */
void gateway_close(struct gateway *gateway);

#endif
