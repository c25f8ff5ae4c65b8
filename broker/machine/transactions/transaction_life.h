/* The life of a transaction: every phase, and every move between two. Each change is asserted
 * against this table, and so is each step of tests/model/transactions.pml. Pure.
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

/* A phase is not stored. It follows from a transaction's state, claim and notes, and for the last
 * two from the record of its outcome. */
enum transaction_phase {
    PHASE_PENDING = 1 << 0,     /* Its producer group is asked from time to time. */
    PHASE_PROVISIONAL = 1 << 1, /* A check-back said "rollback", and a later one must confirm it. */
    PHASE_EXPIRED = 1 << 2,     /* Nobody is asked any more, but a late decision still counts. */
    PHASE_CLAIMING = 1 << 3,    /* The other broker groups are asked whether they hold a copy. */
    PHASE_HALTED = 1 << 4,      /* That could not be settled, or the topic is gone. */
    PHASE_COMMITTED = 1 << 5,
    PHASE_DUPLICATE = 1 << 6, /* It is committed, and another broker group delivers its copy. */
    PHASE_ROLLED_BACK = 1 << 7,
    PHASE_LISTED = 1 << 8,
    PHASE_CLOSED = 1 << 9,
};

#define PHASES_UNDECIDED (PHASE_PENDING | PHASE_PROVISIONAL | PHASE_EXPIRED)
#define PHASES_OPEN (PHASES_UNDECIDED | PHASE_CLAIMING | PHASE_HALTED)
#define PHASES_FINAL (PHASE_COMMITTED | PHASE_DUPLICATE | PHASE_ROLLED_BACK)

/* X(move, from these phases, to this one) */
#define TRANSACTION_MOVES(X)                                                                       \
    /* A check-back finds no local transaction, which may still be running. */                     \
    X(DENY, PHASE_PENDING, PHASE_PROVISIONAL)                                                      \
    /* Its checks or its age are exhausted, or a commit finds its topic deleted. */                \
    X(EXPIRE, PHASE_PENDING | PHASE_PROVISIONAL, PHASE_EXPIRED)                                    \
    /* Its checks begin anew: for an operator, a repeated send, or a late check-back. */           \
    X(RECHECK, PHASES_UNDECIDED, PHASE_PENDING)                                                    \
    /* Someone commits who cannot know whether a retry left a copy in another broker group. */     \
    X(CLAIM, PHASES_OPEN, PHASE_CLAIMING)                                                          \
    X(HALT, PHASE_CLAIMING, PHASE_HALTED)                                                          \
    /* Its sender commits, or its claim is granted. */                                             \
    X(COMMIT, PHASES_OPEN, PHASE_COMMITTED)                                                        \
    /* A copy in another broker group is committed, or has the stronger claim. */                  \
    X(GIVE_WAY, PHASES_OPEN, PHASE_DUPLICATE)                                                      \
    /* By its sender, a check-back, an operator or retention. Copies may have given way to a       \
     * running claim, so that cannot be rolled back. */                                            \
    X(ROLL_BACK, PHASES_UNDECIDED | PHASE_HALTED, PHASE_ROLLED_BACK)                               \
    /* A mirror drops its copy, because the source has decided the original. */                    \
    X(WITHDRAW, PHASES_OPEN, PHASE_ROLLED_BACK)                                                    \
    X(LIST, PHASES_FINAL, PHASE_LISTED)                                                            \
    /* An operator resends or dismisses it, possibly before the leader has listed it. */           \
    X(CLOSE, PHASES_FINAL | PHASE_LISTED, PHASE_CLOSED)

enum transaction_move {
#define MOVE_NAME(name, from, to) MOVE_##name,
    TRANSACTION_MOVES(MOVE_NAME)
#undef MOVE_NAME
};

enum transaction_phase transaction_phase(const struct transaction *transaction);
enum transaction_phase outcome_record_phase(const struct outcome_record *record);

bool transaction_may_move(enum transaction_phase from, enum transaction_move move);

/* Asserts the move, and changes the transaction's state with its lists, schedule and counts. The
 * caller then sets the claim or the notes that the new phase needs. `due_ms` is the log's time of
 * the next check, and matters only for RECHECK. Not for DENY, LIST or CLOSE, which keep the state.
 */
void transaction_move(struct machine *machine, struct transaction *transaction,
                      enum transaction_move move, uint64_t due_ms);

#endif
