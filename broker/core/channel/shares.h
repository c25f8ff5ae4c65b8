/* Keeps one client from using up a bounded resource of a broker group.
 *
 * Up to its limit a resource is open to all. Beyond it lies a reserve of a quarter more, for those
 * who hold little: its first half for a small connection or user, and its second half for a very
 * small user. So a user cannot exhaust it by opening more connections. Pure; loop thread only. */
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

/* What a connection or a user holds. Counted by reference, since a holding may outlast both. */
struct holder {
    struct map_node node; /* Of a user: in `users`. */
    struct map *users;    /* NULL for a connection. */
    struct holder *user;  /* Of a connection; NULL without access control. */
    size_t references;
    size_t held[SHARE_KIND_COUNT];
    uint8_t name[];
};

/* A connection's, with one reference. `user` may be empty. Borrows `users` for life. */
struct holder *holder_new(struct map *users, struct slice user);
/* Accepts NULL. */
void holder_release(struct holder *holder);

/* Each take adds a reference, and must be matched by one return of the same amount. NULL stands
 * for the broker itself, which is not counted. */
void holder_take(struct holder *holder, enum share_kind kind, size_t amount);
void holder_return(struct holder *holder, enum share_kind kind, size_t amount);

/* Whether `total`, which includes what is asked for, is within the holder's reach. */
bool holder_may_take(const struct holder *holder, enum share_kind kind, size_t total, size_t limit);

#endif
