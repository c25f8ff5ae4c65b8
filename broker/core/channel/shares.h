/* Keeps one client from using up a limited resource of a broker group.
 *
 * Up to its limit, a resource is open to all clients. Beyond the limit lies a reserve of another
 * quarter. Its first half is for connections or users that hold little, and its second half for
 * users that hold very little. So a user cannot exhaust the resource by opening more connections.
 * Pure; loop thread only. */
#ifndef BROKER_CORE_CHANNEL_SHARES_H
#define BROKER_CORE_CHANNEL_SHARES_H

#include "common/base/map.h"
#include "common/base/name.h"

enum share_kind {
    SHARE_MEMBERSHIPS,
    SHARE_SUBSCRIPTION_BYTES,
    SHARE_PULLS,
    SHARE_POPS,
    SHARE_RELAYED,
    SHARE_RELAYED_BYTES,
    SHARE_CLIENT_CALLS,
    SHARE_THROTTLED_BYTES,
    SHARE_KIND_COUNT,
};

/* The amounts of each resource that a connection or a user holds. It is reference-counted, because
 * a resource may still be held after the connection has closed. */
struct holder {
    struct map_node node; /* Links a user's holder into `users`. */
    /* The map that contains this user's holder; NULL in a connection's holder. */
    struct map *users;
    struct holder *user; /* The holder of this connection's user; NULL without access control. */
    size_t references;
    size_t held[SHARE_KIND_COUNT];
    uint8_t name[];
};

/* Creates the holder of a connection, with one reference. `user` may be empty. `users` must outlive
 * the holder. */
struct holder *holder_new(struct map *users, struct slice user);
/* Accepts NULL. */
void holder_release(struct holder *holder);

/* Each take adds a reference, and must be matched by one return of the same amount. A NULL holder
 * stands for the broker itself, which is not counted. */
void holder_take(struct holder *holder, enum share_kind kind, size_t amount);
void holder_return(struct holder *holder, enum share_kind kind, size_t amount);

/* Whether the holder may raise the resource's overall use to `total`, which includes the amount
 * that it asks for. */
bool holder_may_take(const struct holder *holder, enum share_kind kind, size_t total, size_t limit);

#endif
