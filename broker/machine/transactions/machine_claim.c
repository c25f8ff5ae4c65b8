/* Claims: one delivery of a transaction whose half message a client stored in several broker
 * groups. Those half messages are twins. docs/decisions/0030 has the protocol and its proof.
 *
 * A twin gives way only to a twin that is committed or has an open claim, and an open claim can be
 * neither rolled back nor expired. So one twin is always left to deliver the message. */
#include "broker/machine/machine_internal.h"

#include <stdlib.h>

static bool is_open(const struct transaction *transaction)
{
    return transaction->state == TRANSACTION_PENDING || transaction->state == TRANSACTION_EXPIRED;
}

static void end_as_duplicate(struct machine *machine, struct transaction *transaction)
{
    transaction_set_state(machine, transaction, TRANSACTION_ROLLED_BACK, 0);
    transaction->claim = CLAIM_LOST;
    machine->meta.counters.rollbacks++;
    machine->meta.counters.half_duplicates++;
}

bool claim_take_end(struct machine *machine, struct transaction *transaction,
                    const struct operation_end *end, struct operation_result *result)
{
    if (machine->feature_level < FEATURE_LEVEL_2 || !end->from_check ||
        end->decision != DECISION_COMMIT || !is_open(transaction) || !transaction->has_identity ||
        transaction->topic == NULL) {
        return false;
    }
    result->transaction.changed = transaction->claim == CLAIM_NONE;
    // It may have expired. From here on it is not checked, so it changes schedules.
    transaction_set_state(machine, transaction, TRANSACTION_PENDING, 0);
    if (transaction->claim == CLAIM_NONE) {
        heap_remove(&transaction->group->due, &transaction->due);
        transaction->claim = CLAIM_OPEN;
        transaction->resent = false;
        transaction_schedule(machine, transaction, 0);
    }
    result->status = STATUS_OK;
    result->transaction.state = transaction->state;
    result->transaction.queue_offset = transaction->visible_offset;
    return true;
}

void claim_note_commit(struct machine *machine, struct transaction *transaction, uint64_t position)
{
    if (machine->feature_level < FEATURE_LEVEL_2 || !transaction->has_identity) {
        return;
    }
    const struct index_entry entry = {
        .position = position,
        .body_position = machine_body_position(machine, transaction->position),
        .size = transaction->size,
        .crc = transaction->crc,
        .store_time_ms = machine->meta.clock_ms,
    };
    key_add(machine,
            message_key_hash(transaction->topic_hash, machine_transaction_identity(transaction)),
            &entry);
}

void apply_claim(struct machine *machine, const struct operation_claim *claim,
                 struct operation_result *result)
{
    struct transaction *twin =
        transaction_index_find_identity(&machine->identities, claim->identity);
    result->status = STATUS_OK;
    if (twin == NULL || twin->state == TRANSACTION_ROLLED_BACK) {
        return;
    }
    if (twin->state == TRANSACTION_COMMITTED || (twin->claim == CLAIM_OPEN && !claim->outranks)) {
        result->status = STATUS_EXISTS;
        return;
    }
    end_as_duplicate(machine, twin);
}

void apply_resolve(struct machine *machine, const struct operation *operation,
                   struct operation_result *result)
{
    struct transaction *transaction =
        transaction_index_find_position(&machine->transactions, operation->resolve.half_position);
    result->status = STATUS_OK;
    if (transaction == NULL || transaction->claim != CLAIM_OPEN) {
        return; // A direct END, or the claim of another group, came first.
    }
    if (operation->resolve.granted) {
        result->status =
            transaction_commit(machine, transaction, machine->entry_position + operation->offset);
    } else {
        end_as_duplicate(machine, transaction);
    }
}

uint32_t machine_claims(const struct machine *machine, uint32_t max, const struct transaction **out)
{
    if (heap_first(&machine->claims) == NULL) {
        return 0;
    }
    struct heap_node **nodes = mem_alloc(((size_t)max + 1) * sizeof(struct heap_node *));
    uint32_t count = (uint32_t)heap_find_due(&machine->claims, 0, max, nodes);
    for (uint32_t i = 0; i < count; i++) {
        out[i] = CONTAINER_OF(nodes[i], struct transaction, due);
    }
    free(nodes);
    return count;
}

struct slice machine_transaction_identity(const struct transaction *transaction)
{
    return slice_of(transaction->identity, sizeof transaction->identity);
}

bool machine_remembers_commit(const struct machine *machine, const uint8_t *identity)
{
    const struct transaction *twin =
        transaction_index_find_identity(&machine->identities, identity);
    return twin != NULL && twin->state == TRANSACTION_COMMITTED;
}

bool machine_forgot_outcomes(const struct machine *machine)
{
    return machine->meta.outcome_first > 0;
}
