/* Transactions of a mirror's source (mirror_state.h), as the other parts of the machine see them.
 * Private to broker/machine. */
#ifndef BROKER_MACHINE_TRANSACTIONS_FOREIGN_HALVES_H
#define BROKER_MACHINE_TRANSACTIONS_FOREIGN_HALVES_H

#include "broker/machine/machine_internal.h"

/* Borrows all. */
struct foreign_half {
    const struct message *message;
    const struct message_terms *terms;
    struct queue *queue;
    struct slice bytes;
    uint64_t position;
    struct delay delay;
    uint64_t stored_ms;
    uint64_t first_check_ms; /* After stored_ms, unless the message asks for another wait. */
    uint32_t attempts;
    bool expired;
};

/* --- transaction_carry.c ------------------------------------------------------------------ */

/* False if it has no id or no producer group. */
bool half_identify(const struct message *message, const struct message_terms *terms,
                   uint8_t identity[TRANSACTION_IDENTITY_SIZE]);
/* *position is that of the open transaction, which is another's if the producer sent it twice.
 * Errors: STATUS_TRANSACTION_DECIDED  it is known to be committed; those of HALF. */
WARN_UNUSED enum status transaction_carry(struct machine *machine, const struct foreign_half *half,
                                          uint64_t *position);
/* Rolls it back if it is open. */
void transaction_withdraw(struct machine *machine, uint64_t position);
/* The source has committed the message at `entry`: claims find that, and an open twin ends. */
void transaction_note_foreign_commit(struct machine *machine, const struct message *message,
                                     const struct message_terms *terms, const struct topic *topic,
                                     const struct index_entry *entry);

/* --- machine_transaction.c ---------------------------------------------------------------- */

/* What tells two half messages with one id apart. */
uint64_t half_content(const struct message *message, const struct message_terms *terms);
/* Errors: STATUS_MESSAGE_ILLEGAL, STATUS_OVERLOADED, and as message_queue_find(). */
WARN_UNUSED enum status half_check(struct machine *machine, const struct message *message,
                                   const struct message_terms *terms, struct queue **queue);
/* A pending one, neither linked nor scheduled yet. */
struct transaction *half_write(struct machine *machine, uint64_t position, struct slice bytes,
                               struct delay delay, const struct message_terms *terms,
                               struct queue *queue);

#endif
