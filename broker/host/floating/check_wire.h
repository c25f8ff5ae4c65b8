/* How raftmq-keepalived-check asks the node on its host: datagrams on an abstract Unix socket,
 * which depends on no disk, certificate or connection limit.
 *
 * A request is the text "NODES ADDRESS...". NODES has the ids of the nodes in keepalived's
 * configuration, as a node_set's words in hexadecimal with a comma after each. The response has one
 * byte for each address, its holding_priority(). An installed check may be newer than the running
 * node, so this format must not change. */
#ifndef BROKER_HOST_FLOATING_CHECK_WIRE_H
#define BROKER_HOST_FLOATING_CHECK_WIRE_H

#include <stddef.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>

#define CHECK_PROGRAM "raftmq-keepalived-check"
/* Followed by an address. keepalived adds the number in this file to a priority of 1. */
#define CHECK_FILE_PREFIX "/run/raftmq-floating-"

enum {
    CHECK_REQUEST_MAX = 1024,
    CHECK_FILE_FAULT = -254, /* With this number, keepalived gives the address up at once. */
};

/* The socket of the node with this client port. Returns the size of *address. */
static inline socklen_t check_socket_address(unsigned port, struct sockaddr_un *address)
{
    *address = (struct sockaddr_un){.sun_family = AF_UNIX};
    int size = snprintf(address->sun_path + 1, sizeof address->sun_path - 1, "raftmq-%u", port);
    return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)size);
}

#endif
