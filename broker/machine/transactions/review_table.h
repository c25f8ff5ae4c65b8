/* The state of feature level 4 around transactions: variants, grants and contradictions. Private to
 * broker/machine; loop thread only. */
#ifndef BROKER_MACHINE_TRANSACTIONS_REVIEW_TABLE_H
#define BROKER_MACHINE_TRANSACTIONS_REVIEW_TABLE_H

#include "broker/machine/transactions/contradictions.h"

struct review_state {
    struct identity_rule next_rule; /* Takes effect at the end of the entry; RULE_NONE: none. */
    uint64_t stale_ms;              /* No commit under another rule is later; 0: there is none. */
    uint64_t entry_outcome;         /* The number of the present entry's first outcome. */
    struct contradiction_counts counts;
    uint64_t retained_end; /* Retention has no record to delete from this position on. */
    struct map grants;     /* Oldest first. */
    uint64_t grant_next;
};

static inline bool transaction_is_open(const struct transaction *transaction)
{
    return transaction->state == TRANSACTION_PENDING || transaction->state == TRANSACTION_EXPIRED;
}

/* --- twin_table.c: a family is the transactions with one identity and rule ------------------ */

/* Of those with one identity and variant, only the open or else the last decided one is found. */
struct transaction *twin_find(const struct machine *machine, const uint8_t *identity,
                              const struct variant *variant);
void twin_put(struct machine *machine, struct transaction *transaction);
void twin_remove(struct machine *machine, struct transaction *transaction);
/* A member of the identity's next family, by rising rule. NULL begins and ends the walk. */
struct transaction *family_next(const struct machine *machine, const uint8_t *identity,
                                const struct transaction *previous);
/* Is there a member, other than `but`, that is open? With `decided_too`, or is delivered? */
bool family_has_rival(const struct transaction *member, const struct transaction *but,
                      bool decided_too);
/* The same of any family of the identity under another rule. */
bool has_stale_rival(const struct machine *machine, const struct transaction *transaction,
                     bool decided_too);

/* --- transaction_variant.c ---------------------------------------------------------------- */

/* Zeroed below feature level 4. */
struct variant half_variant(const struct machine *machine, const struct message *message);
/* Gives a transaction that is not linked yet what it is recognized by. */
void half_name(struct machine *machine, struct transaction *transaction,
               const struct message *message, const uint8_t *identity,
               const struct variant *variant);
/* A decided one that an open one replaces. */
void twin_supersede(struct machine *machine, struct transaction *transaction);
/* A commit has been made without the present rule, or all so far have. */
void note_stale_commit(struct machine *machine);

/* --- claim_grants.c ----------------------------------------------------------------------- */

void grant_add(struct machine *machine, const uint8_t *identity, const struct variant *variant);
bool grant_exists(const struct machine *machine, const uint8_t *identity,
                  const struct variant *variant);
void grants_forget(struct machine *machine);
enum status grant_load(struct machine *machine, struct slice key, struct slice value);
uint64_t grants_hash(const struct machine *machine);
void grants_close(struct machine *machine);

/* --- outcome_records.c -------------------------------------------------------------------- */

void record_put(struct machine *machine, const struct outcome_record *record);
/* Moves a stored record on, with the copy of its message: a listed one gets it, and loses it. */
void record_advance(struct machine *machine, struct outcome_record *record, enum record_stage to,
                    struct slice message);
/* Reads all that machine_record_find() might. */
void record_foresee(const struct machine *machine, uint64_t position);
/* The log began at `before` until now. */
void records_cut(struct machine *machine, uint64_t before);

/* --- contradictions.c --------------------------------------------------------------------- */

/* A valid END has met the opposite outcome. */
void contradiction_note(struct machine *machine, struct transaction *transaction,
                        const struct operation_end *end);
/* Another group delivers what its sender may have rolled back here. */
void contradiction_note_claim(struct machine *machine, const struct operation_claim *claim);
/* The result of an END whose transaction is not in memory. */
void end_forgotten(struct machine *machine, const struct operation_end *end,
                   struct operation_result *result);
/* An outcome is about to leave memory. */
void outcome_leaves(struct machine *machine, const struct transaction *transaction);
/* An open one ends as a duplicate that nobody can prove, and is listed. */
void transaction_yield(struct machine *machine, struct transaction *transaction);

/* --- review_state.c ----------------------------------------------------------------------- */

void review_end_entry(struct machine *machine);
enum status review_load(struct machine *machine, struct slice key, struct slice value);
void review_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t review_hash(const struct machine *machine);

#endif
