/* Duplicates a socket. This has a file of its own so that the simulator, whose sockets have no
 * descriptors, can replace it. Loop thread only. */
#ifndef COMMON_NET_SOCKET_COPY_H
#define COMMON_NET_SOCKET_COPY_H

#include <uv.h>

/* Returns a second descriptor for a connection that is not being read, for uv_tcp_open() on another
 * loop; -1 on failure. The caller closes `tcp` next. */
int socket_copy(uv_tcp_t *tcp);

#endif
