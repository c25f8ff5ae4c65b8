/* A remoting connection to any replica of a broker group, or to any nameserver. It is made on
 * demand, and moves to the next address when it fails. Gateway thread. */
#ifndef BROKER_GRPC_LINKS_LINK_H
#define BROKER_GRPC_LINKS_LINK_H

#include "broker/core/config/settings.h"
#include "broker/grpc/ports.h"
#include "common/remoting/draft.h"

enum { LINK_ADDRESSES_MAX = NAMESERVERS_MAX };

/* The preferred one comes first. */
struct link_addresses {
    size_t count;
    struct host hosts[LINK_ADDRESSES_MAX];
};

/* Its owner sets the first four fields. It borrows what they point to for life. */
struct link {
    const struct gateway_ports *ports;
    const struct link_addresses *addresses;
    const struct host *client; /* NULL: the gateway's own link, which has a node's rights. */
    void (*on_request)(struct link *link, const struct command *request); /* May be NULL. */
    bool closed;
    void *remote;
    struct host host; /* Of `remote`. */
    /* A connection to an address that has left the list. It carries only the responses that are
     * due, until its peer stops. */
    void *former;
    size_t attempt;
    uint64_t dialed_ms;
};

/* `done` is called exactly once; from within this call, with STATUS_CONNECT_FAILED, if nothing
 * can be sent. */
void link_request(struct link *link, struct draft *draft, uint64_t timeout_ms, link_cb *done,
                  void *context);
/* Oneway, best effort. */
void link_notify(struct link *link, struct draft *draft);
/* For good: pending requests fail later, and new ones at once. */
void link_disconnect(struct link *link);

/* Events of the connection. */
void link_on_request(struct link *link, const struct command *request);
void link_on_lost(struct link *link);
void link_on_former_lost(struct link *link);

#endif
