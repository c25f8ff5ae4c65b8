/* The recent changes of leader that one replica has seen, and why they happened. Kept in memory.
 * A zeroed history is empty. Loop thread only. */
#ifndef BROKER_HOST_RULES_ELECTIONS_H
#define BROKER_HOST_RULES_ELECTIONS_H

#include "common/remoting/json_text.h"
#include "raft-glue/replica_host.h"

enum { ELECTIONS_KEPT = 8 };

enum election_reason {
    ELECTION_STARTUP,      /* The winner had known no leader since it started. */
    ELECTION_TIMEOUT,      /* The leader was connected, but silent or without a majority. */
    ELECTION_DISCONNECTED, /* The leader's connection was gone. */
    ELECTION_HANDOVER,     /* Planned, for a reason that only the old leader knows: */
    ELECTION_SHUTDOWN,
    ELECTION_DRAIN,
    ELECTION_DISK_HANGS,
    ELECTION_DISK_SLOW,
    ELECTION_DISK_FULL,
    ELECTION_RECOVERY,
    ELECTION_REBALANCE,
    ELECTION_OPERATOR,
};

struct election {
    uint64_t term;
    uint64_t leader_id;
    uint64_t previous_id; /* 0: unknown. */
    uint64_t wall_ms;
    enum election_reason reason;
};

struct elections {
    uint64_t count; /* Number n is at recent[n % ELECTIONS_KEPT]. */
    struct election recent[ELECTIONS_KEPT];
    uint64_t term; /* Of the last known leader. */
    uint64_t leader_id;
    bool leader_disconnected;
    enum election_reason intent;
    uint64_t intent_until_ms; /* Monotonic, as is the next. */
    uint64_t watch_until_ms;  /* For the old leader to go offline after a handover. */
};

/* This replica leads and is about to hand over. */
void elections_intend(struct elections *elections, enum election_reason reason,
                      const struct clock *clock);

/* Could elections_observe() learn anything now? Cheaper than the view that it needs. */
bool elections_interested(const struct elections *elections, const struct replica_state *state,
                          uint64_t now_ms);
void elections_observe(struct elections *elections, const struct replica_view *view,
                       uint64_t self_id, const struct clock *clock);

/* Add the member "elections", newest first. */
void elections_describe(const struct elections *elections, struct json_writer *json);

#endif
