/* The nameservers of the source that a group has replaced
 * (broker/features/mirror/state/mirror_state.h). Its clients go on asking them, so the group
 * registers there too, from the switch until the mirror is finished. Loop thread only. */
#ifndef BROKER_HOST_LINKS_SOURCE_ROUTE_H
#define BROKER_HOST_LINKS_SOURCE_ROUTE_H

#include "broker/core/broker.h"
#include "common/remoting/mirror/body_mirror.h"

struct tls;

/* Zeroed, it has no nameservers. */
struct source_route {
    size_t count; /* Without those at which the node registers anyway. */
    struct host hosts[MIRROR_NAMESERVERS_MAX];
    struct tls *tls; /* NULL: not encrypted. */
    /* The source is Apache's. While it runs, a nameserver of release 4 gives it the route back with
     * each of its registrations. */
    bool contested;
    struct buf source; /* private: what it was loaded from. */
    bool owns_tls;     /* private */
};

/* Is it what the replicated state asks for? */
bool source_route_is_current(const struct source_route *route, const struct broker *broker);
/* Makes it so; no connection may use its tls. A raftmq source's nameservers get key_tls, which is
 * borrowed, unless that is NULL. A failure is logged, and leaves it without nameservers. */
void source_route_load(struct source_route *route, const struct broker *broker,
                       struct tls *key_tls);
/* namesrvAddr has gained or lost one of them, so it must be loaded again. */
void source_route_outdate(struct source_route *route);
void source_route_close(struct source_route *route);

/* Is this an address of the source, whose route the group may take? */
bool source_route_displaces(const struct broker *broker, struct slice address);
/* Is this one of the source's nameservers, in whatever phase? */
bool source_route_has(const struct broker *broker, struct host nameserver);

#endif
