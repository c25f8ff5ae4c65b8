/* Looks for a topology without the metadata group: asks a nameserver for the brokers of the
 * cluster, and then one broker after the other. Loop thread only. */
#ifndef BROKER_FEATURES_RECORD_IO_TOPOLOGY_SEARCH_H
#define BROKER_FEATURES_RECORD_IO_TOPOLOGY_SEARCH_H

#include "broker/host/links/peer_calls.h"

enum { SEARCH_BROKERS_MAX = 32 };

/* The owner sets the first six fields, zeroes the rest and keeps it until all calls have ended. */
struct topology_search {
    const struct settings *settings;
    struct random *random;
    struct peer_calls *to_nameservers;
    struct peer_calls *to_brokers;
    /* Borrows the text until it returns. */
    void (*on_found)(void *context, struct slice text);
    void *context;

    bool waiting;
    size_t nameserver_turn;
    size_t broker_count; /* Not asked yet. */
    struct host brokers[SEARCH_BROKERS_MAX];
};

/* Ask the next broker, unless a request is on its way. */
void topology_search_step(struct topology_search *search);

/* No request follows; call it before the peer_calls close. */
void topology_search_stop(struct topology_search *search);

#endif
