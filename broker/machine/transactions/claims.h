/* A producer's retry can leave the same half message in several broker groups, as "twins". Before a
 * commit by check-back or by an operator is delivered, its group "claims" the transaction from the
 * others, so that only one twin is delivered (decisions 0030 and 0048). This header has what
 * claims read: the open claims, this group's commits, and the other broker groups.
 *
 * Times are log times, in milliseconds, which never decrease within one log. Pointers borrow from
 * the machine until the next apply. Nothing fails. Loop thread only. */
#ifndef BROKER_MACHINE_TRANSACTIONS_CLAIMS_H
#define BROKER_MACHINE_TRANSACTIONS_CLAIMS_H

#include "broker/machine/machine.h"

enum {
    COMMITS_PER_ROW = LIMITS_PICK(512, 8),
    COMMIT_ROWS_MAX = LIMITS_PICK(2048, 8),
    /* From feature level 3 on, at least this many of the latest commits stay in memory. */
    COMMITS_IN_MEMORY_MIN = COMMITS_PER_ROW * (COMMIT_ROWS_MAX - 1),
    PEERS_REMEMBERED_MAX = 1024,
    PEER_MARKS_MAX = LIMITS_PICK(64, 6),
};

/* --- Open claims -------------------------------------------------------------------------- */

struct claim_counts {
    uint64_t pending;
    /* Claims that wait for an operator; their transactions are in state EXPIRED. */
    uint64_t halted;
};
struct claim_counts machine_claim_counts(const struct machine *machine);

/* Lists up to `max` transactions with a pending claim at positions above `after`, lowest first, and
 * returns the count. Unless `after` is 0, it scans all pending claims. */
uint32_t machine_claims(const struct machine *machine, uint64_t after, uint32_t max,
                        const struct transaction **out);

/* Returns the transaction's identity, which is the same in every broker group. From feature level 2
 * on, a commit adds the identity to its topic's key index, where it outlives the remembered
 * outcome. From level 4 on, a commit adds variant_key() as well. */
struct slice machine_transaction_identity(const struct transaction *transaction);

/* True if the transaction is open and its message digest was not computed under the current
 * identity rule. Always false below feature level 4. */
bool machine_variant_is_stale(const struct machine *machine, const struct transaction *transaction);
/* True if the claim must wait for a digest under the current identity rule: its own, or that of an
 * open half message here that may be the same transaction. */
bool machine_claim_awaits_variant(const struct machine *machine, const struct transaction *claim);

/* --- Commits ------------------------------------------------------------------------------ */

/* What the commits in memory say about one transaction identity (TRANSACTION_IDENTITY_SIZE
 * bytes). */
struct remembered_commits {
    /* A commit has the same identity and variant. For a variant with RULE_NONE, the identity is
     * enough. */
    bool twin;
    /* If `twin` is false: how many commits have the identity but a digest under another rule, so
     * that only their messages can be compared. */
    uint32_t stale;
};
struct remembered_commits machine_remembered_commits(const struct machine *machine,
                                                     const uint8_t *identity,
                                                     const struct variant *variant);
/* Returns a log time after which every commit has a digest under the current identity rule; 0 if
 * all commits have. */
uint64_t machine_stale_commit_ms(const struct machine *machine);

/* How far back this group remembers its commits. Commits made at or before these log times may be
 * missing; 0 means that none is. */
struct commit_horizon {
    uint64_t memory_ms; /* Commits up to this time may be missing from memory. */
    /* Commits up to this time may be missing from the key index as well. At most memory_ms. */
    uint64_t lost_ms;
};
struct commit_horizon machine_commit_horizon(const struct machine *machine);

/* --- Other broker groups ------------------------------------------------------------------ */

/* Orders two groups' logs: the other group's log had reached `clock_ms` before this group stored
 * the half message with `half_offset`. */
struct peer_mark {
    int64_t half_offset;
    uint64_t clock_ms;
};

struct stored_peer {
    struct map_node node; /* In machine.peers, keyed by the group's name. */
    struct name name;
    enum peer_kind kind;
    uint32_t mark_count;
    struct peer_mark marks[PEER_MARKS_MAX]; /* Sorted, with both half_offset and clock_ms rising. */
    bool dirty;                             /* private */
};

/* The map's nodes are stored_peer.node. */
const struct map *machine_peers(const struct machine *machine);
/* Returns NULL if no broker group of that name is known. */
const struct stored_peer *machine_peer_find(const struct machine *machine, struct slice name);

/* Finds a time that the other group's log had reached before the half message with `half_offset`
 * was stored here. Returns false if none is known. `peer` may be NULL. */
bool peer_clock_before(const struct stored_peer *peer, int64_t half_offset, uint64_t *clock_ms);

#endif
