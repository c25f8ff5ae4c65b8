/* Chooses the endpoints that a route names. A client's access point is its configured list of
 * addresses, and a lane is a subset of that list. An SDK keeps one connection for each distinct
 * list and may never leave a silent one, so only a different list gives it another connection
 * (decision 0102). Pure. */
#ifndef BROKER_GRPC_METHODS_LANES_H
#define BROKER_GRPC_METHODS_LANES_H

#include "broker/grpc/sessions/nodes.h"

/* The number of address subsets in a route; as many as a send has attempts. */
enum { LANES = 3 };

enum lanes_kind {
    LANES_UNSPLIT, /* Every lane is the client's whole configured list of addresses. */
    LANES_SPLIT, /* Every lane is a subset of the client's addresses, with at least two of them. */
};

struct lanes {
    enum lanes_kind kind;
    Pb__Endpoints *of[LANES];
};

/* Returns true if routes may give this client subsets (lanes) of its configured addresses, each
 * with its own connection. lanes_plan() then needs node reports. `language` is a LANGUAGE_ code. */
bool lanes_possible(const Pb__Endpoints *asked, int32_t language);

/* `seed` spreads clients over the lanes, and must be the same for a client at every node. Without
 * reports the lanes are unsplit. The result is allocated in the arena, and borrows from `asked`. */
struct lanes lanes_plan(struct arena *arena, const Pb__Endpoints *asked, int32_t language,
                        uint64_t seed, const struct node_reports *reports);

#endif
