/* Looks for a topology without the metadata group. It asks a nameserver for the cluster's brokers,
 * and then asks those brokers one at a time. Loop thread only. */
#ifndef BROKER_FEATURES_RECORD_IO_TOPOLOGY_SEARCH_H
#define BROKER_FEATURES_RECORD_IO_TOPOLOGY_SEARCH_H

#include "broker/host/links/peer_calls.h"

enum { SEARCH_BROKERS_MAX = 32 };

/* The owner sets the first six fields, zeroes the rest, and keeps the struct until all its requests
 * have ended. */
struct topology_search {
    const struct settings *settings;
    struct random *random;
    struct peer_calls *to_nameservers;
    struct peer_calls *to_brokers;
    /* Called with the JSON of each topology that is found. The text is valid only during the
     * call. */
    void (*on_found)(void *context, struct slice text);
    void *context;

    bool waiting;
    size_t nameserver_turn;
    size_t broker_count; /* The number of addresses in `brokers` that have not been asked yet. */
    struct host brokers[SEARCH_BROKERS_MAX];
};

/* Asks the next broker, or a nameserver if no broker is left. Does nothing while a request is under
 * way. */
void topology_search_step(struct topology_search *search);

/* Keeps the search from sending further requests. Call it before closing the search's
 * peer_calls. */
void topology_search_stop(struct topology_search *search);

#endif
