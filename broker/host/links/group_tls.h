/* The TLS contexts of one thread's connections: clients, nameservers and other nodes. */
#ifndef BROKER_HOST_LINKS_GROUP_TLS_H
#define BROKER_HOST_LINKS_GROUP_TLS_H

#include "broker/core/config/settings.h"
#include "common/net/node_stream.h"

struct group_tls {
    struct tls *accepted; /* Of clients' connections; NULL: none is encrypted. */
    bool only;            /* All are. */
    bool disabled;        /* `accepted` takes the cluster key only. */
    struct tls *made;     /* Of those that the node makes; NULL: they are not encrypted. */
    struct node_tls node;
    uint64_t expiry_ms;     /* The earlier tls_expiry_ms() of `accepted` and `made`; 0: none. */
    uint64_t expiry_due_ms; /* Loop time at which to look again. */
};

/* The contexts belong to `tls` until group_tls_close(), which also accepts a failed open.
 * Errors: STATUS_INVALID_ARGUMENT  logged */
WARN_UNUSED enum status group_tls_open(struct group_tls *tls, const struct settings *settings,
                                       const struct log *log);
void group_tls_close(struct group_tls *tls);
/* Keeps expiry_ms current. */
void group_tls_tick(struct group_tls *tls, uint64_t loop_ms);
/* For connections to the leader, which like this node may be set to take no TLS; NULL: none. */
struct tls *group_tls_to_leader(const struct group_tls *tls);
struct tls *group_tls_to_nameserver(const struct group_tls *tls);

#endif
