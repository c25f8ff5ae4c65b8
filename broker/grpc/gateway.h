/* RocketMQ 5's SDKs speak only gRPC, while the broker core speaks only the remoting protocol. The
 * gateway translates each call of MessagingService into remoting requests, so that every broker
 * rule exists once (decision 0046). It does no I/O itself (see ports.h), and keeps no state that
 * must survive it. Everything runs on one thread. */
#ifndef BROKER_GRPC_GATEWAY_H
#define BROKER_GRPC_GATEWAY_H

#include "broker/grpc/gateway_state.h"

/* Borrows `ports` and `settings` for the gateway's lifetime. */
void gateway_init(struct gateway *gateway, const struct gateway_ports *ports,
                  const struct settings *settings, struct random random);

/* Runs the timers that are due, and writes pending output. Call after any event. Returns the
 * milliseconds until it must be called again. */
uint64_t gateway_turn(struct gateway *gateway);

/* Tell clients to take new calls elsewhere, and disconnect them once their calls have ended. */
void gateway_drain(struct gateway *gateway);
/* Tells the clients of these floating addresses to connect anew, and gives them no more messages.
 * Returns true while any of their unary calls, such as a send, is unfinished. */
bool gateway_dismiss(struct gateway *gateway, floating_set addresses);
/* Close all connections. */
void gateway_disconnect(struct gateway *gateway);
/* Frees the gateway's resources. Call after all connections have closed and all requests have
 * ended. */
void gateway_close(struct gateway *gateway);

#endif
