/* Sends the route table's searches (route_absence.h) to their scouts, over the connections on which
 * those have registered. Loop thread only. */
#ifndef NAMESERVER_ROUTE_SEARCH_H
#define NAMESERVER_ROUTE_SEARCH_H

#include "common/net/rpc.h"

struct connection;
struct nameserver;

struct route_search {
    uv_timer_t timer; /* Runs while a group may be sought. The nameserver closes it. */
    bool running;
    struct list scouts; /* The connections on which a broker has registered. */
};

void route_search_init(struct nameserver *nameserver);
/* Call after a broker has registered on this connection. */
void route_search_enlist(struct connection *connection);
/* Call after the route table may have lost a leader, or gained a name. */
void route_search_follow(struct nameserver *nameserver);

#endif
