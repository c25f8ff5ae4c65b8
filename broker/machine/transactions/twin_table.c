/* Finds a transaction by identity and variant (identity.h).
 *
 * A "family" is the transactions with one identity and rule. Nearly every family has one member,
 * its head, which one lookup in machine.identities finds. An event that is forwarded to many
 * recipients makes a large family, whose other members are in machine.variants. Replicas may have
 * different heads, so no result may depend on which member that is. */
#include "broker/machine/machine_internal.h"

static struct transaction *head_of(const struct machine *machine, const uint8_t *identity,
                                   uint32_t rule)
{
    struct transaction *head = transaction_index_find_family(&machine->identities, identity, rule);
    return head != NULL && head->variant.rule == rule ? head : NULL;
}

static struct transaction *next_member(const struct transaction *member)
{
    ASSERT(member != NULL && member->family.next != NULL);
    return CONTAINER_OF(member->family.next, struct transaction, family);
}

struct transaction *twin_find(const struct machine *machine, const uint8_t *identity,
                              const struct variant *variant)
{
    struct transaction *head = head_of(machine, identity, variant->rule);
    if (head == NULL || message_digest_equals(&head->variant.digest, &variant->digest)) {
        return head;
    }
    return transaction_index_find_variant(&machine->variants, identity, variant);
}

void twin_put(struct machine *machine, struct transaction *transaction)
{
    struct transaction *known = twin_find(machine, transaction->identity, &transaction->variant);
    if (known != NULL && transaction_is_open(known)) {
        // This happens only at startup, where decided transactions load after the open ones.
        ASSERT(machine->loader != NULL);
        return;
    }
    if (known != NULL) {
        twin_remove(machine, known);
    }
    struct transaction *head = head_of(machine, transaction->identity, transaction->variant.rule);
    if (head == NULL) {
        list_init(&transaction->family);
    } else {
        list_append(&head->family, &transaction->family);
    }
    transaction_index_put(head == NULL ? &machine->identities : &machine->variants, transaction);
}

void twin_remove(struct machine *machine, struct transaction *transaction)
{
    if (!list_linked(&transaction->family)) {
        return;
    }
    struct transaction *next = next_member(transaction);
    bool heads = head_of(machine, transaction->identity, transaction->variant.rule) == transaction;
    transaction_index_remove(heads ? &machine->identities : &machine->variants, transaction);
    if (heads && next != transaction) {
        transaction_index_remove(&machine->variants, next);
        transaction_index_put(&machine->identities, next);
    }
    list_remove(&transaction->family);
}

struct transaction *family_next(const struct machine *machine, const uint8_t *identity,
                                const struct transaction *previous)
{
    uint64_t rule = previous == NULL ? RULE_NONE : (uint64_t)previous->variant.rule + 1;
    return transaction_index_find_family(&machine->identities, identity, rule);
}

bool family_has_rival(const struct transaction *member, const struct transaction *but,
                      bool decided_too)
{
    const struct transaction *at = member;
    do {
        if (at != but &&
            (transaction_is_open(at) || (decided_too && transaction_ended_in_commit(at)))) {
            return true;
        }
        at = next_member(at);
    } while (at != member);
    return false;
}

bool has_stale_rival(const struct machine *machine, const struct transaction *transaction,
                     bool decided_too)
{
    const struct transaction *head = NULL;
    if (transaction_index_has_only(&machine->identities, transaction->variant.rule)) {
        return false; // The usual case, except after an upgrade or a change of the identity rule.
    }
    while ((head = family_next(machine, transaction->identity, head)) != NULL) {
        if (head->variant.rule != transaction->variant.rule &&
            family_has_rival(head, NULL, decided_too)) {
            return true;
        }
    }
    return false;
}
