/* Asks the other members in turn for the entries of one gap, and draws the conclusion from their
 * verdicts. Times are monotonic milliseconds. Loop thread only. */
#ifndef RAFT_GLUE_NET_REPAIR_SEARCH_H
#define RAFT_GLUE_NET_REPAIR_SEARCH_H

#include "raft-glue/net/replica_peers.h"

enum repair_outcome {
    REPAIR_WAIT,         /* A member may still supply the entries. */
    REPAIR_UNCOMMITTED,  /* The leader lacks them, or every other member does. */
    REPAIR_NEEDS_RESYNC, /* The leader trimmed them, or no other member supports repair. */
};

struct repair_search {
    struct log_gap gap; /* first 0: no search. */
    size_t count;
    struct {
        uint64_t id;
        bool asked; /* Its response is outstanding. */
        enum repair_outcome says;
    } members[REPLICA_KNOWN_MAX];
    enum repair_outcome leader_says;
    bool trimmed; /* Some member's log begins behind the gap's first entry. */
    size_t turn;  /* Requests so far. */
    uint64_t due_ms;
};

/* Add a member to a zeroed search that has its gap. Ignores repeats. */
void repair_search_add(struct repair_search *search, uint64_t id);

/* Send the next request if it is due. */
void repair_search_ask(struct repair_search *search, struct replica_peers *peers, uint64_t now_ms);

/* Take a response. True if it has frames for the gap, which the caller must verify. */
bool repair_search_take(struct repair_search *search, const struct replica_inbound *response,
                        uint64_t now_ms);

enum repair_outcome repair_search_outcome(const struct repair_search *search);

/* Log which members the search waits for, and the operator's options. */
void repair_search_report(const struct repair_search *search, const struct log *log);

#endif
