/* The two state machines of a group's host: its life cycle and its recovery. Pure. */
#ifndef BROKER_HOST_RULES_GROUP_STATES_H
#define BROKER_HOST_RULES_GROUP_STATES_H

#include <stdbool.h>

/* In the order of stopping; each step starts the next from its callback. A group that stopped to
 * recover runs again. */
enum stopping {
    NOT_OPEN,
    RUNNING,
    TRANSFERRING,
    CLOSING_NETWORK,
    CLOSING_REPLICA,
    CHECKPOINTING,
    STOPPED
};

/* What a replica needs that it cannot do while it runs. Corrupt frames need none of this. A later
 * state overrides an earlier one, and opening returns to the first. */
enum recovery {
    RECOVERY_NONE,
    /* It runs on until the group can do without it. */
    RECOVERY_STORE_CORRUPT,
    RECOVERY_LOG_CORRUPT, /* Beyond repair. */
    /* It is closing or closed. */
    RECOVERY_REOPEN,   /* The store takes writes again only after that. */
    RECOVERY_CATCH_UP, /* Full resync, because the leader trimmed entries that it lacks. */
    RECOVERY_REBUILD_STORE,
    RECOVERY_REPLACE,    /* Quarantine, then full resync. */
    RECOVERY_SUPERSEDED, /* Its data is of another lineage: quarantine, then start empty. */
    RECOVERY_ALONE,      /* An operator makes it the only member. */
};

/* Both abort on a transition that their table lacks. */
void stopping_move(enum stopping *state, enum stopping to);
void recovery_move(enum recovery *state, enum recovery to);

/* Moves to `to` unless the state is that one or a later one already. */
void recovery_escalate(enum recovery *state, enum recovery to);

static inline bool recovery_closes(enum recovery state)
{
    return state >= RECOVERY_REOPEN;
}

#endif
