/* Rejects a request for a route that may lack queues (route_absence.h), in such a way that a stock
 * client keeps its last route or turns to its next nameserver. Loop thread only. */
#ifndef NAMESERVER_ROUTE_REFUSAL_H
#define NAMESERVER_ROUTE_REFUSAL_H

#include "common/base/name.h"
#include "common/remoting/command.h"

struct connection;
struct nameserver;

/* A zeroed struct is valid. */
struct route_refusals {
    uint64_t count;      /* Since the last route_refusal_scan(). */
    bool has_clients;    /* A connection that was refused may still be open. */
    struct name missing; /* The broker group that caused the last one. */
};

/* One connection's refusals. Times are monotonic, and 0 if there was none. */
struct refused {
    uint64_t first_ms;
    uint64_t last_ms;
    uint32_t open;        /* Those that no request for the template has followed, */
    uint32_t open_before; /* and that count after the last such request. */
};

/* Returns false if the request is to be served. */
bool route_refusal_takes(struct connection *connection, const struct command *command);

/* Call every few seconds. Logs the refusals, and closes the connections of stock clients that
 * were refused. */
void route_refusal_scan(struct nameserver *nameserver);

#endif
