/* Describes a client that TLS kept out, for the diagnosis. It never gets to send a request. */
#ifndef COMMON_NET_CONN_MISHAP_H
#define COMMON_NET_CONN_MISHAP_H

#include "common/net/conn.h"
#include "common/remoting/diagnosis/mishaps.h"

/* For on_close of an accepted connection. Returns true, and sets *event, if the client lacked TLS
 * or a valid certificate. The event borrows nothing from the connection. */
bool conn_mishap(const struct conn *conn, struct mishap_event *event);

#endif
