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

/* One connection's refusals. A fallback is a request for the template that follows one. Times are
 * monotonic. A zeroed struct is valid. */
struct refused {
    uint64_t last_ms;     /* 0: there was none. */
    uint64_t fallback_ms; /* Of the last fallback, or else of the first refusal. */
    uint64_t paired_ms;   /* Since when refusals and fallbacks have alternated. */
    bool follows_fallback;
    uint32_t open; /* The refusals that no fallback has followed. */
};

/* Returns false if the request is to be served. */
bool route_refusal_takes(struct connection *connection, const struct command *command);

/* Call every few seconds. Logs the refusals, and closes the connections of stock clients that
 * were refused. */
void route_refusal_scan(struct nameserver *nameserver);

#endif
