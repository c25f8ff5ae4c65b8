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

#endif
