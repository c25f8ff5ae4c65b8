/* Why this replica cannot connect to another member, for the status. Pure. */
#ifndef RAFT_GLUE_NET_LINK_TROUBLE_H
#define RAFT_GLUE_NET_LINK_TROUBLE_H

#include "raft-glue/wire/replica_hello.h"

enum link_trouble {
    LINK_TROUBLE_NONE,
    LINK_TROUBLE_UNREACHABLE, /* The connection was refused, or timed out. */
    LINK_TROUBLE_HANDSHAKE,   /* It ended without a response, as it does when the keys differ. */
    LINK_TROUBLE_NODE_ID,     /* The process at that address has another node id, */
    LINK_TROUBLE_CLUSTER,     /* or another value of one of these three settings. */
    LINK_TROUBLE_GROUPS,
    LINK_TROUBLE_NODES,
};

/* How the latest attempts to connect have ended. Zeroed at first. */
struct link_attempts {
    enum link_trouble last;
    enum link_trouble lasting; /* Twice in a row, so not just a peer that is restarting. */
};

void link_attempts_note(struct link_attempts *attempts, enum link_trouble outcome);

enum link_trouble link_trouble_of_answer(enum hello_answer answer);

/* The value of `linkTrouble` in the status; static text, "" for none. */
const char *link_trouble_word(enum link_trouble trouble);

#endif
