/* The recent changes of leader that one replica has seen, and why they happened. Kept in memory.
 * A zeroed history is empty. Loop thread only. */
#ifndef BROKER_HOST_RULES_ELECTIONS_H
#define BROKER_HOST_RULES_ELECTIONS_H

#include "common/remoting/json_text.h"
#include "raft-glue/replica_host.h"

enum { ELECTIONS_KEPT = 8 };

enum election_reason {
    ELECTION_STARTUP,      /* The observing replica had known no leader since it started. */
    ELECTION_TIMEOUT,      /* The leader was connected, but silent or without a majority. */
    ELECTION_DISCONNECTED, /* The leader's connection was gone. */
    /* A planned handover. Only the old leader knows which of the reasons below applies. */
    ELECTION_HANDOVER,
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
    uint64_t previous_id; /* The previous leader; 0 if unknown. */
    uint64_t wall_ms;
    enum election_reason reason;
};

struct elections {
    uint64_t count; /* The number of elections seen. Election n is at recent[n % ELECTIONS_KEPT]. */
    struct election recent[ELECTIONS_KEPT];
    uint64_t term; /* The term of the last known leader. */
    uint64_t leader_id;
    bool leader_disconnected;
    enum election_reason intent;
    uint64_t intent_until_ms; /* Monotonic time until which `intent` explains the next election. */
    /* Monotonic time until which the old leader's disconnect marks its handover as a shutdown. */
    uint64_t watch_until_ms;
};

/* Notes why this replica, the leader, is about to hand leadership over. */
void elections_intend(struct elections *elections, enum election_reason reason,
                      const struct clock *clock);

/* Whether elections_observe() could learn anything now. This is cheaper than building the view that
 * it needs. */
bool elections_interested(const struct elections *elections, const struct replica_state *state,
                          uint64_t now_ms);
void elections_observe(struct elections *elections, const struct replica_view *view,
                       uint64_t self_id, const struct clock *clock);

/* Adds the JSON member "elections", newest first. */
void elections_describe(const struct elections *elections, struct json_writer *json);

#endif
