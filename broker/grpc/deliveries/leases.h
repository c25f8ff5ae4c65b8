/* A gRPC push consumer expects the server to keep its messages invisible while it works on them. So
 * the gateway holds a lease for each delivered message, and renews the invisible time while the
 * consumer is connected. Losing a lease only ends the renewals; the receipt handle stays valid.
 * Gateway thread. */
#ifndef BROKER_GRPC_DELIVERIES_LEASES_H
#define BROKER_GRPC_DELIVERIES_LEASES_H

#include "broker/grpc/deliveries/receipt.h"
#include "broker/grpc/gateway_state.h"

enum { LEASE_INVISIBLE_MS = 30000 };

/* The leases of one client. The owner of this struct sets the pointers, and closes the maps after
 * leases_drop(). */
struct leases {
    struct gateway *gateway;
    /* The streams whose responses the client discarded. Borrowed while there are leases. */
    const struct discarded_streams *discarded;
    struct map held;
    struct map grants;
};

/* The client's link and credentials, with which the gateway checks that it may still consume. The
 * link is borrowed until leases_drop(). */
struct lease_holder {
    struct link *link;
    struct slice authorization;
    struct slice date_time;
};

/* Whether the client must acknowledge messages before it gets more. */
bool leases_full(const struct leases *leases);

/* Starts renewing a delivered message, and copies the arguments. The message is given back as soon
 * as the holder loses its right to consume it. It is not renewed if the client has discarded the
 * stream that carried it. */
void lease_begin(struct leases *leases, const struct receipt *receipt,
                 const struct lease_holder *holder, int32_t stream_id);
/* Stops renewing the message. Does nothing if it has no lease. */
void lease_end(struct leases *leases, const struct receipt *receipt);

/* Stops renewing all of the client's messages. The client may still acknowledge them through
 * another node. */
void leases_drop(struct leases *leases);
/* Makes the client's messages visible to other consumers again. Call when the client has shut
 * down. */
void leases_return(struct leases *leases);

/* Renews the leases that are due, and rechecks their holders' rights. Call about once a second. */
void leases_renew(struct gateway *gateway);

#endif
