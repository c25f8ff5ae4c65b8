#include "broker/machine/transactions/transaction_invariants.h"

#include "broker/machine/machine_internal.h"
#include "broker/machine/transactions/transaction_life.h"
#include "common/base/invariant.h"

static bool heap_holds(const struct heap *heap, const struct heap_node *node)
{
    return heap_linked(node) && node->place <= heap->count && heap->nodes[node->place - 1] == node;
}

static const char *while_open(const struct machine *machine, const struct transaction *open)
{
    bool claims = open->claim == CLAIM_OPEN;
    bool expired = open->state == TRANSACTION_EXPIRED;
    const struct heap *schedule = expired  ? &machine->expired
                                  : claims ? &machine->claims
                                           : &open->schedule->due;
    INVARIANT(heap_holds(schedule, &open->due), "an open transaction is in its phase's schedule");
    INVARIANT(!list_linked(&open->outcome), "an open transaction is not among the outcomes");
    INVARIANT(IMPLIES(open->topic != NULL, (uint32_t)open->queue_id < open->topic->queue_count),
              "an open transaction's topic has its queue");
    INVARIANT(IMPLIES(open->has_identity, list_linked(&open->family)),
              "a retried send can find an open transaction");
    INVARIANT(IMPLIES(claims, open->has_identity && machine_has(machine, CAPABILITY_CLAIMS)),
              "a claim needs an identity and its feature level");
    INVARIANT(IMPLIES(open->resent, transaction_is_rechecked(open) && !claims),
              "a resent transaction is rechecked and does not claim");
    INVARIANT(
        IMPLIES(open->settled_by_hand || open->notes.confirmed || open->notes.disputed, claims),
        "an undecided transaction has no decider and no contradiction");
    INVARIANT(IMPLIES(open->expired_by_age, expired || claims), "a recheck ends an expiry by age");
    INVARIANT(open->rechecked_ms <= machine->meta.clock_ms, "a recheck is not in the future");
    return NULL;
}

static const char *once_decided(const struct machine *machine, const struct transaction *decided)
{
    INVARIANT(decided->claim != CLAIM_OPEN, "an outcome ends the claim");
    INVARIANT(!heap_linked(&decided->due), "a decided transaction is in no schedule");
    INVARIANT(list_linked(&decided->outcome) &&
                  decided->outcome_number >= machine->meta.outcome_first &&
                  decided->outcome_number < machine->meta.outcome_next,
              "a decided transaction is among the remembered outcomes");
    INVARIANT(decided->key_count == 0, "an outcome has no keys, so that its row has a fixed size");
    INVARIANT(decided->decided_ms <= machine->meta.clock_ms, "a decision is not in the future");
    return NULL;
}

const char *transaction_invariants(const struct machine *machine,
                                   const struct transaction *transaction)
{
    enum transaction_phase phase = transaction_phase(transaction);
    INVARIANT(machine_transaction_find(machine, transaction->position) == transaction,
              "a transaction is found by its position");
    INVARIANT(IMPLIES(transaction->topic != NULL, transaction->topic->had_transactions),
              "the deletion of a transaction's topic finds the transaction");
    INVARIANT(transaction->half_offset < machine->meta.half_offset_next,
              "a half offset is never given twice");
    INVARIANT(list_linked(&transaction->hold) == (transaction->state == TRANSACTION_PENDING),
              "exactly the pending transactions hold their log segments");
    INVARIANT(IMPLIES(transaction->visible_offset >= 0, phase == PHASE_COMMITTED),
              "only a committed message is visible");
    INVARIANT(IMPLIES(transaction->claim == CLAIM_LOST || transaction->notes.yielded,
                      phase == PHASE_DUPLICATE),
              "a transaction that gave way is a duplicate");
    INVARIANT(IMPLIES(transaction->dropped_by_cut, phase == PHASE_ROLLED_BACK),
              "a transaction that retention dropped is rolled back");
    INVARIANT(
        IMPLIES(transaction->notes.denied_late, transaction_had_provisional_rollback(transaction)),
        "only a provisional rollback can be late");
    INVARIANT(IMPLIES(transaction->variant.rule != RULE_NONE,
                      machine_has(machine, CAPABILITY_SAME_MESSAGE)),
              "a variant needs its feature level");
    return transaction_is_open(transaction) ? while_open(machine, transaction)
                                            : once_decided(machine, transaction);
}

struct census {
    uint64_t all;
    uint64_t claims;
    uint64_t orphans;
    uint64_t delayed;
};

static const char *check_open(const struct machine *machine, enum transaction_state state,
                              struct census *census, uint64_t *position)
{
    LIST_FOREACH(at, &machine->ages[state])
    {
        const struct transaction *open = CONTAINER_OF(at, struct transaction, age);
        *position = open->position;
        INVARIANT(open->state == state, "a transaction is in the list of its state");
        const char *broken = transaction_invariants(machine, open);
        INVARIANT(broken == NULL, broken);
        census->all++;
        census->claims += open->claim == CLAIM_OPEN;
        census->orphans += open->topic == NULL;
        census->delayed += open->delay.ms != 0;
    }
    return NULL;
}

static const char *check_outcomes(const struct machine *machine, uint64_t first, uint64_t *position)
{
    for (const struct list *at = machine->outcomes.prev; at != &machine->outcomes; at = at->prev) {
        const struct transaction *decided = CONTAINER_OF(at, const struct transaction, outcome);
        if (decided->outcome_number < first) {
            break;
        }
        *position = decided->position;
        const char *broken = transaction_invariants(machine, decided);
        INVARIANT(broken == NULL, broken);
    }
    return NULL;
}

const char *transaction_table_invariants(const struct machine *machine,
                                         enum checked_outcomes outcomes, uint64_t *position)
{
    const struct machine_counters *counters = &machine->meta.counters;
    struct census pending = {};
    struct census expired = {};
    uint64_t first = outcomes == CHECK_ALL_OUTCOMES ? 0 : machine->review.entry_outcome;
    const char *broken = check_open(machine, TRANSACTION_PENDING, &pending, position);
    broken = broken != NULL ? broken : check_open(machine, TRANSACTION_EXPIRED, &expired, position);
    broken = broken != NULL ? broken : check_outcomes(machine, first, position);
    INVARIANT(broken == NULL, broken);
    *position = 0;
    INVARIANT(pending.all == counters->pending && expired.all == counters->expired,
              "open transactions are counted");
    INVARIANT(pending.claims == machine->claims.count && expired.claims == machine->claims_halted,
              "claims are counted");
    INVARIANT(pending.orphans + expired.orphans == machine->orphans,
              "transactions without a topic are counted");
    INVARIANT(pending.delayed + expired.delayed == counters->delayed_halves,
              "transactions with a delay are counted");
    return NULL;
}
