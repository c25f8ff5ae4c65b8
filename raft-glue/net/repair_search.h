/* Asks the other members in turn for the corrupt entries of one gap in the log, and concludes from
 * their responses what to do. Times are monotonic milliseconds. Loop thread only. */
#ifndef RAFT_GLUE_NET_REPAIR_SEARCH_H
#define RAFT_GLUE_NET_REPAIR_SEARCH_H

#include "raft-glue/net/replica_peers.h"

enum repair_outcome {
    REPAIR_WAIT,        /* A member may still supply the entries. */
    REPAIR_UNCOMMITTED, /* The leader lacks the entries, or every other member does. */
    /* The leader has trimmed the entries, or no other member supports repair. */
    REPAIR_NEEDS_RESYNC,
};

struct repair_search {
    struct log_gap gap; /* The entries that are sought; gap.first is 0 if no search is under way. */
    size_t count;
    struct {
        uint64_t id;
        bool asked; /* The member's response is outstanding. */
        enum repair_outcome says;
    } members[REPLICA_KNOWN_MAX];
    enum repair_outcome leader_says;
    bool trimmed; /* Some member has trimmed the gap's first entry from its log. */
    size_t turn;  /* Requests so far, which also selects the member to ask next. */
    uint64_t due_ms;
};

/* Adds a member to ask; duplicates are ignored. A new search must be zeroed apart from its
 * `gap`. */
void repair_search_add(struct repair_search *search, uint64_t id);

/* Send the next request if it is due. */
void repair_search_ask(struct repair_search *search, struct replica_peers *peers, uint64_t now_ms);

/* Records a member's response. True if it carries frames for the gap, which the caller must
 * verify. */
bool repair_search_take(struct repair_search *search, const struct replica_inbound *response,
                        uint64_t now_ms);

enum repair_outcome repair_search_outcome(const struct repair_search *search);

/* Log which members the search waits for, and the operator's options. */
void repair_search_report(const struct repair_search *search, const struct log *log);

#endif
