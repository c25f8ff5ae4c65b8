/* Decides which producer a check-back asks, and which producer's rollback counts (decision 0109).
 *
 * An application's checker says "rollback" when it finds no row in its database, and another
 * service in the same producer group never finds one. So while a producer that sends to the topic
 * is connected, only such a producer's rollback counts. Otherwise a rollback (a "denial") passes
 * the check on to the next producer. It counts once all producers have said so, provided that one
 * of them may be the restarted sender. A commit counts from any producer.
 *
 * This state exists only in the leader's memory. Loop thread only. */
#ifndef BROKER_CORE_TXN_RESPONDENTS_H
#define BROKER_CORE_TXN_RESPONDENTS_H

#include "broker/core/channel/channel.h"
#include "broker/core/txn/open_checks.h"
#include "broker/machine/machine.h"

struct broker;

/* A zeroed struct is empty and valid. */
struct respondents {
    /* The rollback responses that do not count yet, by the position of the half message. */
    struct map polls;
    /* The log's time when this replica became leader. Older half messages were stored by an earlier
     * leader. */
    uint64_t led_since_ms;
};

/* Forgets all rollback responses that did not count yet. Call it when leadership begins or ends,
 * and before freeing. */
void respondents_reset(struct broker *broker);
/* Forgets the rollback responses for transactions that are no longer pending. */
void respondents_sweep(struct broker *broker);

/* Whether any producer can be checked back: a connected member of the transaction's producer group
 * that is reading its socket, and may publish to the topic. */
bool respondents_exist(const struct broker *broker, const struct transaction *transaction,
                       struct slice topic);

/* Returns the open connection that sent this half message, or NULL. */
struct channel *respondents_sender(const struct broker *broker,
                                   const struct transaction *transaction,
                                   const struct message *half);

/* Chooses the producer for the transaction's next check-back, or returns NULL if none can be asked.
 * It also forgets the rollback responses to the previous check-back. */
struct channel *respondents_pick(struct broker *broker, const struct transaction *transaction,
                                 const struct message *half);

/* What open_checks_add() needs to know of a check-back that is about to go to `asked`. */
struct sent_check respondents_describe_check(const struct broker *broker,
                                             const struct transaction *transaction,
                                             const struct channel *asked);

/* Call this when `speaker` has responded to a check-back of an open transaction with "rollback".
 * Returns true if the rollback is to be logged. Otherwise it counts as "unknown", and the
 * check-back may have to go to another producer. */
bool respondents_take_denial(struct broker *broker, const struct channel *speaker,
                             const struct transaction *transaction);

/* Call this when `speaker` has responded to a check-back with "unknown". */
void respondents_take_unknown(struct broker *broker, const struct channel *speaker,
                              uint64_t position);

/* Finds up to `max` pending transactions whose check-back must go to another producer, because a
 * rollback did not count. Returns their number. */
uint32_t respondents_find_passed(const struct broker *broker, uint32_t max,
                                 const struct transaction **passed);
/* Chooses the next producer for a check-back whose rollback did not count, among those that have
 * not said "rollback" yet. Returns NULL if there is none. */
struct channel *respondents_pick_next(struct broker *broker, const struct transaction *transaction,
                                      const struct message *half);

/* Whether all connected producers have said "rollback", but this leader is too new to be sure that
 * no other will connect. The transaction must then be checked again rather than expire. */
bool respondents_await_latecomers(const struct broker *broker,
                                  const struct transaction *transaction);

/* Whether producers are connected, but none of them sends to the transaction's topic or can be its
 * restarted sender. */
bool respondents_are_unrelated(const struct broker *broker, const struct transaction *transaction);

#endif
