/* The leader's work on transactions. Their phases are replicated state
 * (broker/machine/transactions), and this folder does what apply cannot: it talks to producers,
 * other broker groups and operators, and logs the results.
 *
 * The checker asks producers about undecided transactions. A client's retry can leave the same half
 * message in two broker groups, so the claimer asks the other groups before a commit by check-back
 * becomes visible. The reviewer logs the contents of messages that apply needs. The state declared
 * here is not replicated, and a new leader rebuilds it. Loop thread only. */
#ifndef BROKER_CORE_TXN_TXN_SERVICE_H
#define BROKER_CORE_TXN_TXN_SERVICE_H

#include "broker/core/service.h"
#include "broker/core/txn/check_delays.h"
#include "broker/core/txn/checker.h"
#include "broker/core/txn/claimer.h"
#include "broker/core/txn/commit_search.h"
#include "broker/core/txn/contradiction_census.h"
#include "broker/core/txn/half_senders.h"
#include "broker/core/txn/last_checks.h"
#include "broker/core/txn/respondents.h"
#include "broker/core/txn/settle_waits.h"

struct txn_state {
    struct checker checker;
    struct half_senders senders;
    struct last_checks last_checks;
    struct check_delays check_delays;
    struct claimer claimer;
    struct reviewer *reviewer;
    struct contradiction_census census;
    struct twin_holders *twin_holders;
    struct publication *publication;
    struct commit_searches commit_searches;
    struct settle_waits settle_waits;
};

extern const struct service txn_service;

#endif
