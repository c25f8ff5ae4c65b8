/* The endpoints that a route names. A lane is a part of the client's access point, which is its
 * configured list of addresses. An SDK keeps one connection for each distinct list and may never
 * leave a silent one, so only another list gives it another connection (decision 0102). Pure. */
#ifndef BROKER_GRPC_METHODS_LANES_H
#define BROKER_GRPC_METHODS_LANES_H

#include "broker/grpc/sessions/nodes.h"

enum { LANES = 3 /* As many as a send has attempts. */ };

enum lanes_kind {
    LANES_UNSPLIT, /* Each is the whole access point. */
    LANES_SPLIT,   /* Each has two or more addresses, and none is the access point. */
};

struct lanes {
    enum lanes_kind kind;
    Pb__Endpoints *of[LANES];
};

/* Whether lanes_plan() needs reports. `language` is a LANGUAGE_ code. */
bool lanes_possible(const Pb__Endpoints *asked, int32_t language);

/* `seed` spreads clients, and must be the same for a client at every node. Without reports the
 * lanes are unsplit. They live in the arena and borrow from `asked`. */
struct lanes lanes_plan(struct arena *arena, const Pb__Endpoints *asked, int32_t language,
                        uint64_t seed, const struct node_reports *reports);

#endif
