#include "broker/machine/transactions/transaction_life.h"

#include "broker/machine/machine_internal.h"

static const struct {
    unsigned from;
    enum transaction_phase to;
} moves[] = {
#define MOVE_ROW(name, from, to) [MOVE_##name] = {(from), (to)},
    TRANSACTION_MOVES(MOVE_ROW)
#undef MOVE_ROW
};

enum transaction_phase transaction_phase(const struct transaction *transaction)
{
    bool claims = transaction->claim == CLAIM_OPEN;
    switch (transaction->state) {
    case TRANSACTION_PENDING:
        return claims                                              ? PHASE_CLAIMING
               : transaction_had_provisional_rollback(transaction) ? PHASE_PROVISIONAL
                                                                   : PHASE_PENDING;
    case TRANSACTION_EXPIRED:
        return claims ? PHASE_HALTED : PHASE_EXPIRED;
    case TRANSACTION_COMMITTED:
        return PHASE_COMMITTED;
    default:
        return transaction->claim == CLAIM_LOST ? PHASE_DUPLICATE : PHASE_ROLLED_BACK;
    }
}

enum transaction_phase outcome_record_phase(const struct outcome_record *record)
{
    if (record->stage >= STAGE_LISTED) {
        return record->stage == STAGE_LISTED ? PHASE_LISTED : PHASE_CLOSED;
    }
    return record->outcome == OUTCOME_COMMITTED ? PHASE_COMMITTED
           : record->outcome == OUTCOME_YIELDED ? PHASE_DUPLICATE
                                                : PHASE_ROLLED_BACK;
}

bool transaction_may_move(enum transaction_phase from, enum transaction_move move)
{
    return (moves[move].from & from) != 0;
}

static enum transaction_state state_of(enum transaction_phase phase)
{
    switch (phase) {
    case PHASE_PENDING:
    case PHASE_CLAIMING:
        return TRANSACTION_PENDING;
    case PHASE_EXPIRED:
    case PHASE_HALTED:
        return TRANSACTION_EXPIRED;
    case PHASE_COMMITTED:
        return TRANSACTION_COMMITTED;
    case PHASE_DUPLICATE:
    case PHASE_ROLLED_BACK:
        return TRANSACTION_ROLLED_BACK;
    default:
        UNREACHABLE();
    }
}

void transaction_move(struct machine *machine, struct transaction *transaction,
                      enum transaction_move move, uint64_t due_ms)
{
    ASSERT(transaction_may_move(transaction_phase(transaction), move));
    transaction_set_state(machine, transaction, state_of(moves[move].to), due_ms);
}
