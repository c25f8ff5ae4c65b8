/* Looks for a broker group on behalf of a nameserver that does not hear its leader
 * (RAFTMQ_FIND_GROUP). It asks all of that group's replicas for their topics, and passes the best
 * response on. If no replica has a leader, it adds the group's ITEM_ORDERED. Loop thread only. */
#ifndef BROKER_HOST_LINKS_GROUP_SEARCH_H
#define BROKER_HOST_LINKS_GROUP_SEARCH_H

#include "broker/core/broker.h"
#include "common/net/conn.h"

struct group_searches {
    struct broker *broker;
    struct list open; /* The searches that have yet to respond. */
    size_t count;     /* Of those. */
};

/* Borrows the broker. */
void group_searches_init(struct group_searches *searches, struct broker *broker);

/* Responds over `conn` within 2.5 s, maybe before it returns. Copies the request. */
void group_searches_begin(struct group_searches *searches, struct conn *conn,
                          const struct command *request);
/* Call every BROKER_TICK_MS. */
void group_searches_tick(struct group_searches *searches);
/* Abandons the searches of a connection. Call before it, or `searches`, is freed. */
void group_searches_forget(struct group_searches *searches, const struct conn *conn);

#endif
