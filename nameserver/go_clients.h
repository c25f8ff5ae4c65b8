/* Tells the brokers which routes the Go clients at an address get: inner or external ones. Brokers
 * choose the store host by that (decision 0142). Loop thread only. */
#ifndef NAMESERVER_GO_CLIENTS_H
#define NAMESERVER_GO_CLIENTS_H

#include "common/remoting/command.h"

struct connection;

/* Call it before a route is sent, so that the brokers hear of a client before it connects. */
void go_clients_note(struct connection *connection, const struct command *route_request);

/* Call it for each registration. A broker with an externalAddress is told of the clients that are
 * connected already, and from then on of new ones. */
void go_clients_tell(struct connection *broker, const struct command *registration);

/* Before a connection is freed. */
void go_clients_forget(struct connection *connection);

#endif
