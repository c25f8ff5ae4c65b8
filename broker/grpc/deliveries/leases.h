/* Auto-renew: keeps a push consumer's messages invisible while it is connected. Losing a lease
 * only ends the renewals; the handle stays valid. Gateway thread. */
#ifndef BROKER_GRPC_DELIVERIES_LEASES_H
#define BROKER_GRPC_DELIVERIES_LEASES_H

#include "broker/grpc/deliveries/receipt.h"
#include "broker/grpc/gateway_state.h"

enum { LEASE_INVISIBLE_MS = 30000 };

/* Those of one client. Its owner sets the pointers, and closes the maps after leases_drop(). */
struct leases {
    struct gateway *gateway;
    const struct discarded_streams *discarded; /* Borrowed while there are leases. */
    struct map held;
    struct map grants;
};

/* How to ask whether the client may still consume. Borrows the link until leases_drop(). */
struct lease_holder {
    struct link *link;
    struct slice authorization;
    struct slice date_time;
};

/* Whether the client must acknowledge messages before it gets more. */
bool leases_full(const struct leases *leases);

/* Copies. The message is returned as soon as the holder has lost its right to it. It is not
 * renewed if the client has discarded the stream that carried it. */
void lease_begin(struct leases *leases, const struct receipt *receipt,
                 const struct lease_holder *holder, int32_t stream_id);
/* Harmless if there is no such lease. */
void lease_end(struct leases *leases, const struct receipt *receipt);

/* Stop renewing. The client may still acknowledge through another node. */
void leases_drop(struct leases *leases);
/* The client has shut down: let other consumers have its messages. */
void leases_return(struct leases *leases);

/* Call about once a second. */
void leases_renew(struct gateway *gateway);

#endif
