/* Lengthens the election timeout while elections are false alarms, as on a starved host.
 *
 * A false alarm is a peer that was only late: it goes on in its term after a silence longer than
 * the timeout. A leader that died never does, so its successors are elected as fast as ever.
 * Elections without a winner count too. Times are monotonic milliseconds. Pure. */
#ifndef RAFT_GLUE_REPLICA_ELECTION_BACKOFF_H
#define RAFT_GLUE_REPLICA_ELECTION_BACKOFF_H

#include <stdbool.h>
#include <stdint.h>

enum {
    BACKOFF_DOUBLINGS_MAX = 3,
    /* In present timeouts. A longer silence is an outage, as is one that no back-off would bridge.
     * A starved host also causes short ones. */
    BACKOFF_SILENCE_MAX = 4,
    /* In configured timeouts: after so long without need, one alarm is forgotten. */
    BACKOFF_CALM = 150,
};

/* Zero it and set `base_ms`. */
struct election_backoff {
    uint32_t base_ms;
    unsigned alarms; /* The first changes nothing. */
    uint64_t needed_ms;
    uint64_t alarm_ms;
};

uint32_t backoff_timeout_ms(const struct election_backoff *backoff);

/* A peer went on in its term after this silence. `mattered`: it was the leader, or this replica has
 * given up leading meanwhile. */
void backoff_on_silence(struct election_backoff *backoff, uint64_t silence_ms, bool mattered,
                        uint64_t now_ms);
/* A term has passed without a leader. */
void backoff_on_failed_election(struct election_backoff *backoff, uint64_t now_ms);
void backoff_relax(struct election_backoff *backoff, uint64_t now_ms);

#endif
