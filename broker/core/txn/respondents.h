/* Finds the producers that a check-back can ask, for check_choose(), and follows their responses.
 * Nothing here decides whether a response counts: each one does. Loop thread only. */
#ifndef BROKER_CORE_TXN_RESPONDENTS_H
#define BROKER_CORE_TXN_RESPONDENTS_H

#include "broker/core/channel/channel.h"
#include "broker/core/txn/check_choice.h"
#include "broker/machine/machine.h"
#include "common/base/limits.h"

struct broker;

/* Stock clients send a heartbeat every 30 s. A producer that has missed one may be frozen, so it is
 * asked only if no other can be. */
enum { HEARTBEAT_OVERDUE_MS = LIMITS_PICK(33000, 3300) };

/* Whether any producer can be checked back: a connected member of the transaction's producer group
 * that is reading its socket, and may publish to the topic. */
bool respondents_exist(const struct broker *broker, const struct transaction *transaction,
                       struct slice topic);

/* Whether producers of the transaction's group keep sending, although none has registered. */
bool respondents_send_unregistered(const struct broker *broker,
                                   const struct transaction *transaction);

/* Chooses the producer for the transaction's next check-back. Returns a zeroed struct if it found
 * none; a later call may find one. Its cost does not depend on the size of the producer group. */
struct check_candidate respondents_pick(struct broker *broker,
                                        const struct transaction *transaction,
                                        const struct message *half);

/* The leader calls this when a check-back gets the response "unknown", which is not logged. */
void respondents_on_unknown(struct broker *broker, uint64_t position);

/* Notes that a sender of this producer group has reported an outcome, or "unknown". */
void respondents_on_senders_word(struct broker *broker, struct slice group);

/* Learns from an applied operation who sends to which topic, and which check-backs have a response.
 * The log also shows the requests that went through other replicas. */
void respondents_on_result(struct broker *broker, const struct operation *operation,
                           const struct operation_result *result);

#endif
