/* Bounds a nameserver's connections. Each new one is admitted, and beyond the bound the client that
 * has been silent longest is disconnected. That costs a stock client only a reconnect at its next
 * query, and no leak can keep out clients, brokers or operators. Loop thread only. */
#ifndef NAMESERVER_ADMISSION_H
#define NAMESERVER_ADMISSION_H

#include "common/base/heap.h"
#include "common/remoting/diagnosis/bounds.h"

struct connection;
struct nameserver;

/* Valid when zeroed. */
struct admission {
    /* The connections without the cluster key (connection.in_admission), next to be closed first.
     */
    struct heap order;
    uint64_t events;
    uint64_t memory;      /* The host's, in bytes; 0: unknown. */
    uint64_t descriptors; /* The open file limit; 0: unknown. */
    uint64_t log_due_ms;
};

/* Call it once the connection is in connection_count. It may close any connection, even this one.
 */
void admission_enter(struct connection *connection);
void admission_on_request(struct connection *connection, int32_t code);
/* Harmless if repeated. */
void admission_leave(struct connection *connection);

struct bounds nameserver_bounds(const struct nameserver *nameserver);
/* Appends the text of bounds_put(). */
void nameserver_put_bounds(const struct nameserver *nameserver, struct buf *out);

#endif
