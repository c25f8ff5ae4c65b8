/* Listening sockets as bare descriptors, because a libuv handle that failed to bind can only be
 * closed by running its loop. */
#ifndef COMMON_NET_LISTEN_SOCKET_H
#define COMMON_NET_LISTEN_SOCKET_H

#include "common/base/cluster/host.h"

/* Returns a non-blocking listening socket that the caller owns, or -1 and errno. *port is the bound
 * port. "::" accepts IPv4 too, and only IPv4 on a system without IPv6. Blocks to resolve a name. */
int listen_socket(struct host host, int backlog, uint32_t *port);

/* The fix for EADDRNOTAVAIL on a node. */
#define LISTEN_ADDRESS_ADVICE                                                                      \
    "this host lacks that address: correct `nodes`, or behind NAT set listenAddress and "          \
    "raftListenAddress"

#endif
