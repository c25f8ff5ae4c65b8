/* One replica's memory of the other voters' failures as leaders (decision 0006).
 *
 * A member relapses when it loses leadership without a handover, gives it up for a faulty disk, or
 * fails to take it. From its second relapse on it is on probation until it has been healthy without
 * a break, for four times as long each time. Each hour off probation forgives one relapse.
 *
 * A replica judges only while it hears a majority, so it never blames others for its own freeze or
 * isolation. Times are monotonic milliseconds. Pure; nothing is allocated or kept by reference. */
#ifndef BROKER_HOST_RULES_PROBATION_H
#define BROKER_HOST_RULES_PROBATION_H

#include "raft-glue/replica_host.h"

enum {
    PROBATION_FIRST_MS = 30 * 1000,
    PROBATION_FORGIVE_MS = 3600 * 1000,
    PROBATION_LAG_MS = 5000, /* A follower may take this long to get a committed entry. */
    PROBATION_MISSES = 3,    /* Failed transfers without an election that make one relapse. */
};

struct probation_rules {
    uint64_t self_id;
    uint64_t election_timeout_ms;
    uint64_t max_ms; /* The longest probation; 0: there is none. */
};

struct probation {
    uint64_t id;
    unsigned relapses;   /* 0: this place is free. */
    uint64_t length_ms;  /* Of its probation; 0: it is on none. */
    uint64_t left_ms;    /* Of that length. */
    uint64_t good_ms;    /* Healthy time off probation that has forgiven nothing yet. */
    uint64_t owed_index; /* The leader waits for it to get this committed entry, */
    uint64_t owed_ms;    /* since this time. */
};

/* Zero it and set `rules`. */
struct probations {
    struct probation_rules rules;
    struct probation members[REPLICA_MEMBERS_KNOWN];
    uint64_t observed_ms;
    uint64_t witness_since_ms; /* Since when it runs and hears a majority; 0: it does not. */
    uint64_t leader_id;        /* The last leader in that time, or 0, */
    uint64_t term;             /* and its term. */
    uint64_t missed_id;        /* The target of the last failed transfer in that term, or 0, */
    unsigned misses;           /* and its failures in a row. */
};

/* Call on each tick. Returns the id of a member that has just relapsed, or 0. */
uint64_t probations_observe(struct probations *all, const struct replica_view *view,
                            uint64_t now_ms);

/* A transfer that began at `began_ms` in `term` has not made this member the leader. Call after
 * probations_observe(). Returns whether that counts as its relapse. */
bool probations_note_failed_transfer(struct probations *all, uint64_t id, uint64_t began_ms,
                                     uint64_t term);

/* All zero for a member without relapses. */
struct probation probation_of(const struct probations *all, uint64_t id);

#endif
