/* Whom a check-back asks, and whose rollback counts (decision 0109).
 *
 * A checker says "rollback" when it finds no row, and another service in the same producer group
 * never finds one. So while a producer that sends to the topic is connected, only such a producer's
 * rollback counts. Otherwise a rollback passes the check on to the next producer, and counts once
 * all of them have said so, if one of them may be the restarted sender. A commit counts from
 * anyone.
 *
 * Soft state of the leader. Loop thread only. */
#ifndef BROKER_CORE_TXN_RESPONDENTS_H
#define BROKER_CORE_TXN_RESPONDENTS_H

#include "broker/core/channel/channel.h"
#include "broker/machine/machine.h"

struct broker;

/* Zero is empty. */
struct respondents {
    struct map polls;      /* By the position of the half message. */
    uint64_t led_since_ms; /* In the log's time: older half messages are an earlier leader's. */
};

/* Forgets every denial. Call it when leadership begins or ends, and before freeing. */
void respondents_reset(struct broker *broker);
/* Forgets the denials of transactions that are no longer pending. */
void respondents_sweep(struct broker *broker);

/* Is a member of the transaction's producer group connected that reads, and may publish to the
 * topic? */
bool respondents_exist(const struct broker *broker, const struct transaction *transaction,
                       struct slice topic);

/* The open connection that sent this half message; NULL. */
struct channel *respondents_sender(const struct broker *broker,
                                   const struct transaction *transaction,
                                   const struct message *half);

/* Who gets the transaction's next check; NULL if nobody can. It forgets the last check's denials.
 */
struct channel *respondents_pick(struct broker *broker, const struct transaction *transaction,
                                 const struct message *half);

/* `speaker` has answered a check of an open transaction with "rollback". True if that is to be
 * logged. Otherwise it counts as "unknown", and the check may have to be passed on. */
bool respondents_take_denial(struct broker *broker, const struct channel *speaker,
                             const struct transaction *transaction);

/* Finds up to `max` pending transactions whose check is to be passed on. Returns their number. */
uint32_t respondents_find_passed(const struct broker *broker, uint32_t max,
                                 const struct transaction **passed);
/* Who gets such a check: a producer that has not denied it. NULL if nobody can. */
struct channel *respondents_pick_next(struct broker *broker, const struct transaction *transaction,
                                      const struct message *half);

/* All producers have denied it, but this leader is too new to know that no other will connect. It
 * must be checked again rather than expire. */
bool respondents_await_latecomers(const struct broker *broker,
                                  const struct transaction *transaction);

/* Is no connected producer a sender of the topic, or possibly its restarted sender? False if there
 * is none. */
bool respondents_are_unrelated(const struct broker *broker, const struct transaction *transaction);

#endif
