/* Names for the states that a transaction's fields encode beside its phase (transaction_life.h).
 * Pure; times are the log's, in milliseconds. */
#ifndef BROKER_MACHINE_TRANSACTIONS_TRANSACTION_STATES_H
#define BROKER_MACHINE_TRANSACTIONS_TRANSACTION_STATES_H

#include "broker/machine/consumers/unfinished.h"
#include "broker/machine/machine.h"

static inline bool transaction_is_open(const struct transaction *transaction)
{
    return transaction->state == TRANSACTION_PENDING || transaction->state == TRANSACTION_EXPIRED;
}

/* True if the transaction is open, and an operator, a retried send or a check-back's late rollback
 * has restarted its checks. */
static inline bool transaction_is_rechecked(const struct transaction *transaction)
{
    return transaction_is_open(transaction) && transaction->rechecked_ms != 0;
}

/* The time from which an open transaction's age counts. A recheck restarts it. */
static inline uint64_t transaction_waiting_since_ms(const struct transaction *transaction)
{
    ASSERT(transaction_is_open(transaction));
    return transaction_is_rechecked(transaction) ? transaction->rechecked_ms
                                                 : transaction->stored_ms;
}

/* True if a check-back has rolled back provisionally since the last recheck. Unlike
 * PHASE_PROVISIONAL, this stays true when the transaction expires, claims or ends. */
static inline bool transaction_had_provisional_rollback(const struct transaction *transaction)
{
    return transaction->notes.provisional_ms != 0;
}

/* True if an open transaction's checker has said "rollback", and no commit has followed. */
static inline bool transaction_is_denied(const struct transaction *transaction)
{
    return transaction->claim != CLAIM_OPEN && transaction_had_provisional_rollback(transaction);
}

/* True if the transaction is unfinished work that only an operator, or a late decision, ends. One
 * that expired after its checker said "rollback" is not: only the confirmation is missing. */
static inline bool transaction_awaits_operator(const struct transaction *transaction)
{
    return transaction->state == TRANSACTION_EXPIRED && !transaction_is_denied(transaction);
}

/* The time from which retention counts an expired transaction's age. */
static inline uint64_t transaction_idle_since_ms(const struct transaction *transaction)
{
    return transaction->last_check_ms > transaction->stored_ms ? transaction->last_check_ms
                                                               : transaction->stored_ms;
}

static inline struct work_owner transaction_owner(const struct transaction *transaction)
{
    const struct topic *topic = transaction->topic;
    return (struct work_owner){WORK_TRANSACTIONS, transaction->group->node.key,
                               topic == NULL ? slice_text("") : topic->node.key};
}

/* True if the transaction has ended in a commit, whether this half message or a twin is delivered.
 * A duplicate's stored state is TRANSACTION_ROLLED_BACK. */
static inline bool transaction_ended_in_commit(const struct transaction *transaction)
{
    return transaction->state == TRANSACTION_COMMITTED || transaction->claim == CLAIM_LOST;
}

#endif
