/* A port, because the simulator has sockets without descriptors. Loop thread only. */
#ifndef COMMON_NET_SOCKET_COPY_H
#define COMMON_NET_SOCKET_COPY_H

#include <uv.h>

/* Another descriptor of a connection that is not being read, for uv_tcp_open() on another loop.
 * The caller closes `tcp` next. -1 if there is none to be had. */
int socket_copy(uv_tcp_t *tcp);

#endif
