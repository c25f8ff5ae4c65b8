/* The life of a transaction: every phase, and every move between two. Each change is asserted
 * against this table, and so is each move in tests/model/transactions.pml, which leaves out expiry
 * and the closing of a listed transaction. Pure.
 *
 *                           half message
 *                                |
 *                                v
 *    +---------- RECHECK ---> PENDING ---- DENY ---> PROVISIONAL     undecided
 *    |                           |                        |
 *  EXPIRED <------- EXPIRE ------+------------------------+
 *  ..................................................................
 *       | CLAIM                  |              |              |     from any phase above
 *       v                        |              |              |
 *   CLAIMING --- HALT --> HALTED |              |              |     committed, not yet visible
 *       ^------- CLAIM -----'    |              |              |
 *  ..................................................................
 *                                | COMMIT       | GIVE_WAY     | ROLL_BACK (not from CLAIMING)
 *                                v              v              v
 *                            COMMITTED      DUPLICATE     ROLLED_BACK     final
 *                                '--------------+--------------'
 *                                               | LIST
 *                                               v
 *                                            LISTED --- CLOSE --> CLOSED
 *
 * The first outcome in the log stands. A contrary decision changes nothing, but is listed for an
 * operator, who may send the message again as a new transaction. */
#ifndef BROKER_MACHINE_TRANSACTIONS_TRANSACTION_LIFE_H
#define BROKER_MACHINE_TRANSACTIONS_TRANSACTION_LIFE_H

#include "broker/machine/transactions/contradictions.h"

/* The phases of a transaction. A phase is not stored: it follows from the transaction's state,
 * claim and notes, or for PHASE_LISTED and PHASE_CLOSED from its outcome record. */
enum transaction_phase {
    /* Undecided; the leader checks back with the producer group periodically. */
    PHASE_PENDING = 1 << 0,
    /* A check-back said "rollback", and a later check-back must confirm that. */
    PHASE_PROVISIONAL = 1 << 1,
    PHASE_EXPIRED = 1 << 2, /* Check-backs have stopped, but a late decision still counts. */
    /* Committed; the other broker groups are being asked whether they hold a copy. */
    PHASE_CLAIMING = 1 << 3,
    /* The claim waits for an operator, because another group could not rule out a duplicate or the
     * topic is deleted. */
    PHASE_HALTED = 1 << 4,
    PHASE_COMMITTED = 1 << 5,
    PHASE_DUPLICATE = 1 << 6, /* Committed, but another broker group delivers its own copy. */
    PHASE_ROLLED_BACK = 1 << 7,
    PHASE_LISTED = 1 << 8,
    PHASE_CLOSED = 1 << 9,
};

#define PHASES_UNDECIDED (PHASE_PENDING | PHASE_PROVISIONAL | PHASE_EXPIRED)
#define PHASES_OPEN (PHASES_UNDECIDED | PHASE_CLAIMING | PHASE_HALTED)
#define PHASES_FINAL (PHASE_COMMITTED | PHASE_DUPLICATE | PHASE_ROLLED_BACK)

/* Every allowed change of phase, as X(move, the phases that it may start from, the resulting
 * phase). */
#define TRANSACTION_MOVES(X)                                                                       \
    /* A check-back says "rollback", but the local transaction may still be running. */            \
    X(DENY, PHASE_PENDING, PHASE_PROVISIONAL)                                                      \
    /* The half message runs out of checks or time, or a commit finds its topic deleted. */        \
    X(EXPIRE, PHASE_PENDING | PHASE_PROVISIONAL, PHASE_EXPIRED)                                    \
    /* Checks restart, after an operator's request, a retried send or a late check-back. */        \
    X(RECHECK, PHASES_UNDECIDED, PHASE_PENDING)                                                    \
    /* A commit must first find out whether a retry left a copy in another broker group. */        \
    X(CLAIM, PHASES_OPEN, PHASE_CLAIMING)                                                          \
    X(HALT, PHASE_CLAIMING, PHASE_HALTED)                                                          \
    /* The sender commits, or all other broker groups grant the claim. */                          \
    X(COMMIT, PHASES_OPEN, PHASE_COMMITTED)                                                        \
    /* A copy in another broker group is committed, or has the stronger claim. */                  \
    X(GIVE_WAY, PHASES_OPEN, PHASE_DUPLICATE)                                                      \
    /* The sender, a check-back, an operator or retention rolls back. A running claim cannot be    \
     * rolled back, because copies in other broker groups may have given way to it. */             \
    X(ROLL_BACK, PHASES_UNDECIDED | PHASE_HALTED, PHASE_ROLLED_BACK)                               \
    /* A mirror drops its copy, because the source has decided the original. */                    \
    X(WITHDRAW, PHASES_OPEN, PHASE_ROLLED_BACK)                                                    \
    X(LIST, PHASES_FINAL, PHASE_LISTED)                                                            \
    /* An operator resends or dismisses a contradiction, even one that is not listed yet. */       \
    X(CLOSE, PHASES_FINAL | PHASE_LISTED, PHASE_CLOSED)

enum transaction_move {
#define MOVE_NAME(name, from, to) MOVE_##name,
    TRANSACTION_MOVES(MOVE_NAME)
#undef MOVE_NAME
};

enum transaction_phase transaction_phase(const struct transaction *transaction);
enum transaction_phase outcome_record_phase(const struct outcome_record *record);

bool transaction_may_move(enum transaction_phase from, enum transaction_move move);

/* Asserts that the move is allowed, and changes the transaction's state along with its lists,
 * schedule and counts. The caller then sets the claim or the notes that the new phase needs.
 * `due_ms` is the log time of the next check, and matters only for RECHECK. Not for DENY, LIST or
 * CLOSE, which leave the state unchanged. */
void transaction_move(struct machine *machine, struct transaction *transaction,
                      enum transaction_move move, uint64_t due_ms);

#endif
