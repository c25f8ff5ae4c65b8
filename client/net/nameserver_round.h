/* The order in which one request goes to the nameservers, and whose response counts.
 *
 * A nameserver that is empty or knows no leader says so. Its response counts only if no other knows
 * better, and is then asked for again. Loop thread only. */
#ifndef CLIENT_NET_NAMESERVER_ROUND_H
#define CLIENT_NET_NAMESERVER_ROUND_H

#include "common/net/rpc.h"

struct routes;

enum knowledge { KNOWS_UNHEARD, KNOWS_NOTHING, KNOWS_REPLICAS, KNOWS_LEADERS };

/* Zeroed, it has not begun. */
struct nameserver_round {
    uint32_t first; /* A place in the list of nameservers, as `asked` and `best` are. */
    uint32_t tried; /* One more than there are: `best` has been asked again. */
    uint32_t asked;
    uint32_t best;
    enum knowledge best_knows;
};

/* Calls the next nameserver that takes the call; cb must call nameserver_round_ends().
 * STATUS_PENDING, or why the round is over without a response. */
WARN_UNUSED enum status nameserver_round_call(struct routes *routes, struct nameserver_round *round,
                                              struct command *request, uint64_t timeout_ms,
                                              rpc_cb *cb, void *context);

/* With the result of a call, whose response is NULL if it failed. False: call again. */
bool nameserver_round_ends(struct routes *routes, struct nameserver_round *round,
                           const struct command *response);

#endif
