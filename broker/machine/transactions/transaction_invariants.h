/* What holds for transactions between two log entries. Both functions return the broken rule or
 * NULL (common/base/invariant.h). Loop thread only. */
#ifndef BROKER_MACHINE_TRANSACTIONS_TRANSACTION_INVARIANTS_H
#define BROKER_MACHINE_TRANSACTIONS_TRANSACTION_INVARIANTS_H

#include "broker/machine/machine.h"

const char *transaction_invariants(const struct machine *machine,
                                   const struct transaction *transaction);

/* Remembered outcomes far outnumber open transactions, and rarely change. */
enum checked_outcomes { CHECK_OUTCOMES_OF_LAST_ENTRY, CHECK_ALL_OUTCOMES };

/* Checks every open transaction, the counters of those, and the given outcomes. After a failure,
 * `*position` is that of the transaction, or 0 if a counter is wrong. */
const char *transaction_table_invariants(const struct machine *machine,
                                         enum checked_outcomes outcomes, uint64_t *position);

#endif
