/* A remoting connection to any replica of a broker group, or to any nameserver. It is made on
 * demand, and moves to the next address when it fails. Gateway thread. */
#ifndef BROKER_GRPC_LINKS_LINK_H
#define BROKER_GRPC_LINKS_LINK_H

#include "broker/core/config/settings.h"
#include "broker/grpc/ports.h"
#include "common/remoting/draft.h"

enum { LINK_ADDRESSES_MAX = NAMESERVERS_MAX };

/* The addresses that a link may dial, with the preferred one first. */
struct link_addresses {
    size_t count;
    struct host hosts[LINK_ADDRESSES_MAX];
    uint32_t silent; /* Bit n: hosts[n] does not respond, and is not dialed while others remain. */
};

static inline bool link_address_is_silent(const struct link_addresses *addresses, size_t index)
{
    static_assert(LINK_ADDRESSES_MAX <= 32, "a bit for each address");
    return (addresses->silent >> index & 1) != 0;
}

/* The owner of a link sets the first four fields. The link borrows what they point to for its
 * lifetime. */
struct link {
    const struct gateway_ports *ports;
    const struct link_addresses *addresses;
    /* The address of the client that the link acts for. NULL for the gateway's own link, which has
     * a node's rights. */
    const struct host *client;
    /* Handles a request from the server, as link_on_request() describes. May be NULL. */
    void (*on_request)(struct link *link, const struct command *request, struct buf *response);
    bool closed;
    void *remote;
    struct host host; /* The address that `remote` is connected to. */
    /* The previous connection, whose address has left the list. It carries only the responses still
     * due, until its peer stops. */
    void *former;
    size_t attempt;
    uint64_t dialed_ms;
};

/* `done` is called exactly once. If nothing can be sent, it is called before this function returns,
 * with STATUS_CONNECT_FAILED. */
void link_request(struct link *link, struct draft *draft, uint64_t timeout_ms, link_cb *done,
                  void *context);
/* Overwrites *link, which must have no connection, with one to the leader at `host` for the client
 * of `usual`. It never dials again. `done` gets the response to GATEWAY_HELLO, as in
 * link_request(). */
void link_open_shortcut(struct link *link, const struct link *usual, struct host host,
                        uint64_t timeout_ms, link_cb *done, void *context);
/* Sends a one-way request, with no guarantee that it arrives. */
void link_notify(struct link *link, struct draft *draft);
/* Closes the link permanently. Pending requests fail later, and new ones fail at once. */
void link_disconnect(struct link *link);

/* The implementation of ports.h calls these functions to report events on a link's connection.
 * A request's handler appends the body of its response, if it has one, to `response`. */
void link_on_request(struct link *link, const struct command *request, struct buf *response);
void link_on_lost(struct link *link);
void link_on_former_lost(struct link *link);

#endif
