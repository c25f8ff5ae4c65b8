/* What a server needs from its sockets when one of its addresses moves to another host. None of it
 * needs privileges. Loop thread only. */
#ifndef COMMON_NET_MOVING_ADDRESS_H
#define COMMON_NET_MOVING_ADDRESS_H

#include "common/net/listener.h"

/* The IPv4 address that the peer dialed, in host byte order; 0 if it used IPv6. */
uint32_t conn_dialed_address(const struct conn *conn);

/* Whether that address has left this host. A process that was frozen meanwhile still finds requests
 * in such a connection, which their clients have long since repeated elsewhere. */
bool conn_address_has_left(const struct conn *conn);

/* As conn_close(), but the peer gets a reset. The Java 4.9 client fails its waiting requests only
 * then. */
void conn_reset(struct conn *conn, enum status why);

/* While a listener is paused, the kernel ignores new connections instead of rejecting them. Their
 * clients try again after a second, and report no error. */
void listener_pause(struct listener *listener, bool paused);
/* Call for each connection of such a listener, because it may have inherited the pause. */
void conn_end_inherited_pause(struct conn *conn);

/* Lets connection_tickle() use the listener's port. A second server still cannot open that port,
 * because listener_open() does not ask to share it. */
void listener_allow_tickles(struct listener *listener);

/* Sends one SYN from `own` to `client`, both IPv4. If the client still has that connection with
 * another host, it responds with an ACK, and this host's kernel resets it. Does not block; any
 * thread. Returns 0 or an errno. EADDRNOTAVAIL means that nothing was sent, because this host has
 * that very connection or lacks the address. */
int connection_tickle(struct host own, struct host client);

#endif
