/* Claims make sure that a transaction is delivered once, even if a client's retries stored its half
 * message in several broker groups. Such half messages are "twins". Decision 0030 has the
 * protocol and its proof.
 *
 * A twin gives way, that is, ends as a duplicate, only to a twin that is committed or has an open
 * claim. An open claim ends in a commit, gives way in turn, or halts for an operator. So one twin
 * is always left. */
#include "broker/machine/machine_internal.h"
#include "broker/machine/transactions/transaction_life.h"

#include <stdlib.h>

void end_as_duplicate(struct machine *machine, struct transaction *transaction)
{
    ASSERT(transaction_is_open(transaction) && transaction->has_identity &&
           transaction->claim != CLAIM_LOST);
    transaction_move(machine, transaction, MOVE_GIVE_WAY, 0);
    transaction->claim = CLAIM_LOST;
    machine->meta.counters.rollbacks++;
    machine->meta.counters.half_duplicates++;
}

bool claim_open(struct machine *machine, struct transaction *transaction,
                struct operation_result *result)
{
    if (!machine_has(machine, CAPABILITY_CLAIMS) || !transaction_is_open(transaction) ||
        !transaction->has_identity || transaction->topic == NULL) {
        return false;
    }
    ASSERT(transaction->claim != CLAIM_LOST);
    result->transaction.changed = transaction->claim == CLAIM_NONE;
    // Make the transaction pending again if it has expired. A claiming transaction is not checked,
    // so a new claim also leaves the check schedule.
    transaction_move(machine, transaction, MOVE_CLAIM, 0);
    if (transaction->claim == CLAIM_NONE) {
        heap_remove(&transaction->schedule->due, &transaction->due);
        transaction_count_wait(transaction, -1);
        transaction->claim = CLAIM_OPEN;
        transaction_count_wait(transaction, 1);
        transaction->resent = false;
        transaction_schedule(machine, transaction, 0);
    }
    ASSERT(heap_linked(&transaction->due) && list_linked(&transaction->hold));
    result->status = STATUS_OK;
    result->transaction.state = transaction->state;
    result->transaction.queue_offset = transaction->visible_offset;
    return true;
}

/* True if a copy of this transaction may have been committed without ending this one. Even the
 * sender's own commit must then open a claim. */
static bool is_contested(const struct machine *machine, const struct transaction *transaction)
{
    if (!machine_has(machine, CAPABILITY_CONTESTED_COMMITS)) {
        return false;
    }
    return transaction->notes.contested || has_stale_rival(machine, transaction, true);
}

bool claim_take_end(struct machine *machine, struct transaction *transaction,
                    const struct operation_end *end, struct operation_result *result)
{
    if (end->decision == DECISION_COMMIT) {
        return (end->from_check || is_contested(machine, transaction)) &&
               claim_open(machine, transaction, result);
    }
    if (!machine_has(machine, CAPABILITY_HALTED_CLAIMS) || transaction->claim != CLAIM_OPEN) {
        return false;
    }
    // Reject the rollback. Copies in other groups may have given way to this claim, so only an
    // operator can roll it back, once it has halted.
    result->status = STATUS_TRANSACTION_DECIDED;
    result->transaction.state = transaction->state;
    result->transaction.queue_offset = transaction->visible_offset;
    return true;
}

void commit_remember(struct machine *machine, const uint8_t *identity,
                     const struct variant *variant, uint64_t topic_hash,
                     const struct index_entry *entry)
{
    uint8_t key[TRANSACTION_IDENTITY_SIZE];
    if (machine_has(machine, CAPABILITY_COMMIT_HISTORY)) {
        commit_history_add(machine, identity, variant, machine->meta.clock_ms);
    }
    key_add(machine, message_key_hash(topic_hash, slice_of(identity, sizeof key)), entry);
    if (variant->rule != RULE_NONE) {
        variant_key(identity, variant, key);
        key_add(machine, message_key_hash(topic_hash, slice_of(key, sizeof key)), entry);
    }
    if (machine_has(machine, CAPABILITY_SAME_MESSAGE) && variant->rule != machine->rule.id) {
        note_stale_commit(machine);
    }
}

void claim_note_commit(struct machine *machine, struct transaction *transaction, uint64_t position)
{
    ASSERT(transaction->state == TRANSACTION_COMMITTED && transaction->claim == CLAIM_NONE);
    if (!machine_has(machine, CAPABILITY_CLAIMS) || !transaction->has_identity) {
        return;
    }
    const struct index_entry entry = {
        .position = position,
        .body_position = machine_body_position(machine, transaction->position),
        .size = transaction->size,
        .crc = transaction->crc,
        .store_time_ms = machine->meta.clock_ms,
    };
    commit_remember(machine, transaction->identity, &transaction->variant, transaction->topic_hash,
                    &entry);
}

/* Finds the claimant's twin among the transactions that share `head`'s identity and rule. A
 * claimant below feature level 4 sends no digest, so the only open one is assumed to be its
 * twin. */
static struct transaction *twin_in(const struct machine *machine, struct transaction *head,
                                   const struct operation_claim *claim)
{
    if (claim->variant.rule != RULE_NONE || head->variant.rule == RULE_NONE) {
        return twin_find(machine, claim->identity,
                         &(struct variant){head->variant.rule, claim->variant.digest});
    }
    struct transaction *open = head;
    LIST_FOREACH(at, &head->family)
    {
        open = transaction_is_open(open) ? open : CONTAINER_OF(at, struct transaction, family);
    }
    return transaction_is_open(open) && !family_has_rival(head, open, true) ? open : NULL;
}

enum status twins_give_way(struct machine *machine, const struct operation_claim *claim)
{
    enum status status = STATUS_OK;
    struct transaction *head = NULL;
    while ((head = family_next(machine, claim->identity, head)) != NULL) {
        const struct transaction *twin = twin_in(machine, head, claim);
        if (twin != NULL && (twin->state == TRANSACTION_COMMITTED ||
                             (twin->claim == CLAIM_OPEN && !claim->outranks))) {
            return STATUS_EXISTS;
        }
    }
    while ((head = family_next(machine, claim->identity, head)) != NULL) {
        struct transaction *twin = twin_in(machine, head, claim);
        if (twin != NULL && transaction_is_open(twin)) {
            bool same = message_digest_equals(&twin->variant.digest, &claim->variant.digest);
            (same ? end_as_duplicate : transaction_yield)(machine, twin);
        }
        if (head->variant.rule != claim->variant.rule && family_has_rival(head, NULL, false)) {
            status = STATUS_BUSY;
        }
    }
    return status;
}

void apply_claim(struct machine *machine, const struct operation *operation,
                 struct operation_result *result)
{
    const struct operation_claim *claim = &operation->claim;
    result->status = twins_give_way(machine, claim);
    if (result->status != STATUS_EXISTS && claim->variant.rule != RULE_NONE &&
        machine_has(machine, CAPABILITY_CONTESTED_COMMITS)) {
        grant_add(machine, claim->identity, &claim->variant);
        contradiction_note_claim(machine, claim);
    }
}

void apply_resolve(struct machine *machine, const struct operation *operation,
                   struct operation_result *result)
{
    struct transaction *transaction =
        transaction_index_find_position(&machine->transactions, operation->resolve.half_position);
    result->status = STATUS_OK;
    if (transaction == NULL || transaction->claim != CLAIM_OPEN) {
        return; // A direct END, or another group's claim, has already ended this claim.
    }
    ASSERT(transaction_is_open(transaction));
    if (operation->resolve.granted) {
        result->status =
            transaction_commit(machine, transaction, machine->entry_position + operation->offset);
    } else {
        end_as_duplicate(machine, transaction);
    }
}

struct claim_counts machine_claim_counts(const struct machine *machine)
{
    ASSERT(machine->claims.count <= machine->meta.counters.pending &&
           machine->claims_halted <= machine->meta.counters.expired);
    return (struct claim_counts){machine->claims.count, machine->claims_halted};
}

/* Selects the `max` lowest claims above `after` by insertion sort. A heap's array is roughly
 * sorted, so few insertions are needed. */
static uint32_t claims_after(const struct heap *claims, uint64_t after, uint32_t max,
                             const struct transaction **out)
{
    uint32_t count = 0;
    for (size_t i = 0; i < claims->count; i++) {
        const struct transaction *claim = CONTAINER_OF(claims->nodes[i], struct transaction, due);
        if (claim->position <= after ||
            (count == max && claim->position > out[max - 1]->position)) {
            continue;
        }
        uint32_t at = count < max ? count++ : max - 1;
        for (; at > 0 && out[at - 1]->position > claim->position; at--) {
            out[at] = out[at - 1];
        }
        out[at] = claim;
    }
    return count;
}

uint32_t machine_claims(const struct machine *machine, uint64_t after, uint32_t max,
                        const struct transaction **out)
{
    ASSERT(max > 0);
    if (after > 0) {
        return claims_after(&machine->claims, after, max, out);
    }
    if (heap_first(&machine->claims) == NULL) {
        return 0;
    }
    struct heap_node **nodes = mem_alloc(((size_t)max + 1) * sizeof(struct heap_node *));
    uint32_t count = (uint32_t)heap_find_due(&machine->claims, 0, max, nodes);
    for (uint32_t i = 0; i < count; i++) {
        out[i] = CONTAINER_OF(nodes[i], struct transaction, due);
        ASSERT(out[i]->claim == CLAIM_OPEN && out[i]->state == TRANSACTION_PENDING);
    }
    free(nodes);
    return count;
}

struct slice machine_transaction_identity(const struct transaction *transaction)
{
    return slice_of(transaction->identity, sizeof transaction->identity);
}
