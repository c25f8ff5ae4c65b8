/* The nameservers of a mirror's source cluster, once this group has replaced that source
 * (broker/features/mirror/state/mirror_state.h). The source's clients keep asking them, so the
 * group registers there too, from the switch until the mirror is finished. Loop thread only. */
#ifndef BROKER_HOST_LINKS_SOURCE_ROUTE_H
#define BROKER_HOST_LINKS_SOURCE_ROUTE_H

#include "broker/core/broker.h"
#include "common/remoting/mirror/body_mirror.h"

struct tls;

/* When zeroed, it is valid and has no nameservers. */
struct source_route {
    /* The number of `hosts`. Nameservers at which the node registers anyway are left out. */
    size_t count;
    struct host hosts[MIRROR_NAMESERVERS_MAX];
    struct tls *tls; /* NULL if the connections are not encrypted. */
    /* The source is an Apache broker. While it runs, a RocketMQ 4 nameserver gives it the route
     * back each time it registers. */
    bool contested;
    struct buf source; /* Private: the encoded mirror source from which this was loaded. */
    bool owns_tls;     /* private */
};

/* Whether `route` still matches the mirror's source in the replicated state. */
bool source_route_is_current(const struct source_route *route, const struct broker *broker);
/* Reloads `route` from the replicated state. No connection may be using its `tls`. A raftmq
 * source's nameservers get key_tls, which is borrowed, unless that is NULL. A failure is logged,
 * and leaves `route` without nameservers. */
void source_route_load(struct source_route *route, const struct broker *broker,
                       struct tls *key_tls);
/* Forces a reload. Call when namesrvAddr has gained or lost one of the source's nameservers. */
void source_route_outdate(struct source_route *route);
void source_route_close(struct source_route *route);

/* Whether this address belongs to the mirror's source, whose route the group may take over. */
bool source_route_displaces(const struct broker *broker, struct slice address);
/* Whether this is a nameserver of the mirror's source, in any phase of the mirror. */
bool source_route_has(const struct broker *broker, struct host nameserver);

#endif
