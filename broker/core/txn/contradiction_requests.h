/* The part of RAFTMQ_TXN_LIST, _SHOW and _SETTLE that concerns contradicted transactions
 * (broker/machine/transactions/contradictions.h). Statuses are a processor's. Loop thread only. */
#ifndef BROKER_CORE_TXN_CONTRADICTION_REQUESTS_H
#define BROKER_CORE_TXN_CONTRADICTION_REQUESTS_H

#include "broker/core/broker.h"
#include "broker/machine/transactions/contradictions.h"
#include "common/remoting/json_text.h"

/* STATUS_NOT_FOUND unless that transaction is or was contradicted. */
WARN_UNUSED enum status contradiction_find(const struct broker *broker, uint64_t position,
                                           struct outcome_record *record);
/* Appends the members that a contradiction adds to a transaction, with its "why". */
void contradiction_describe(const struct outcome_record *record, struct json_writer *json);

/* A page of those above `after`; an empty producer group selects all. */
WARN_UNUSED enum status contradictions_list(struct broker *broker, struct request *request,
                                            struct slice producer_group, int64_t after,
                                            uint32_t max);
/* One whose outcome has left memory. */
WARN_UNUSED enum status contradiction_show(struct broker *broker, struct request *request,
                                           const struct outcome_record *record);

WARN_UNUSED enum status contradiction_resend(struct broker *broker, struct request *request,
                                             uint64_t position, bool force);
WARN_UNUSED enum status contradiction_dismiss(struct broker *broker, struct request *request,
                                              uint64_t position);

#endif
