/* What claims read of the state: the open claims, this group's commits, and the other broker groups
 * (docs/decisions/0030 and 0048).
 *
 * Times are those of a log, in milliseconds. They never fall along that log, whatever wall clocks
 * do. Pointers borrow from the machine until the next apply. Nothing fails. Loop thread only. */
#ifndef BROKER_MACHINE_TRANSACTIONS_CLAIMS_H
#define BROKER_MACHINE_TRANSACTIONS_CLAIMS_H

#include "broker/machine/machine.h"

enum {
    COMMITS_PER_ROW = LIMITS_PICK(512, 8),
    COMMIT_ROWS_MAX = LIMITS_PICK(2048, 8),
    /* At feature level 3, so many of the latest commits are always in memory. */
    COMMITS_IN_MEMORY_MIN = COMMITS_PER_ROW * (COMMIT_ROWS_MAX - 1),
    PEERS_REMEMBERED_MAX = 1024,
    PEER_MARKS_MAX = LIMITS_PICK(64, 6),
};

/* --- Open claims -------------------------------------------------------------------------- */

struct claim_counts {
    uint64_t pending;
    uint64_t halted; /* EXPIRED: they wait for an operator. */
};
struct claim_counts machine_claim_counts(const struct machine *machine);

/* The pending claims at positions above `after`, lowest first, at most max; returns how many.
 * Unless `after` is 0, it looks at all pending claims. */
uint32_t machine_claims(const struct machine *machine, uint64_t after, uint32_t max,
                        const struct transaction **out);

/* The same in every broker group. From feature level 2 on, a commit adds it to the key index of its
 * topic, where it outlives the outcome. From level 4 on it adds variant_key() as well. */
struct slice machine_transaction_identity(const struct transaction *transaction);

/* Is it open, and without a variant under the present rule (feature level 4)? */
bool machine_variant_is_stale(const struct machine *machine, const struct transaction *transaction);
/* Is that so of this claim, or of a half message here that may be its twin? */
bool machine_claim_awaits_variant(const struct machine *machine, const struct transaction *claim);

/* --- Commits ------------------------------------------------------------------------------ */

/* The commits in memory with an identity (TRANSACTION_IDENTITY_SIZE bytes). */
struct remembered_commits {
    bool twin;      /* One has this variant. Under RULE_NONE, any counts. */
    uint32_t stale; /* Otherwise: so many have another rule, and only their messages can tell. */
};
struct remembered_commits machine_remembered_commits(const struct machine *machine,
                                                     const uint8_t *identity,
                                                     const struct variant *variant);
/* No commit under another rule than the present one is later; 0: there is none. */
uint64_t machine_stale_commit_ms(const struct machine *machine);

/* Commits made at these times or earlier may be missing. 0: none is. */
struct commit_horizon {
    uint64_t memory_ms; /* From memory. */
    uint64_t lost_ms;   /* From the key index as well; at most memory_ms. */
};
struct commit_horizon machine_commit_horizon(const struct machine *machine);

/* --- Other broker groups ------------------------------------------------------------------ */

/* The other group's log had reached clock_ms before this group stored the half message with this
 * offset. */
struct peer_mark {
    int64_t half_offset;
    uint64_t clock_ms;
};

struct stored_peer {
    struct map_node node; /* By name. */
    struct name name;
    enum peer_kind kind;
    uint32_t mark_count;
    struct peer_mark marks[PEER_MARKS_MAX]; /* Both members rise. */
    bool dirty;                             /* private */
};

const struct map *machine_peers(const struct machine *machine); /* struct stored_peer.node */
/* NULL if the group is not remembered. */
const struct stored_peer *machine_peer_find(const struct machine *machine, struct slice name);

/* A time that the peer's log had reached before that half message was stored here. False if none is
 * known; `peer` may be NULL. */
bool peer_clock_before(const struct stored_peer *peer, int64_t half_offset, uint64_t *clock_ms);

#endif
