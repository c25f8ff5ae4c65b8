/* Check-backs, claims and reviews of transactions: their soft state. Loop thread only. */
#ifndef BROKER_CORE_TXN_TXN_SERVICE_H
#define BROKER_CORE_TXN_TXN_SERVICE_H

#include "broker/core/service.h"
#include "broker/core/txn/check_delays.h"
#include "broker/core/txn/checker.h"
#include "broker/core/txn/claimer.h"
#include "broker/core/txn/commit_search.h"
#include "broker/core/txn/half_senders.h"
#include "broker/core/txn/respondents.h"
#include "broker/core/txn/settle_waits.h"

struct txn_state {
    struct checker checker;
    struct half_senders senders;
    struct respondents respondents;
    struct check_delays check_delays;
    struct claimer claimer;
    struct reviewer *reviewer;
    struct twin_holders *twin_holders;
    struct publication *publication;
    struct commit_searches commit_searches;
    struct settle_waits settle_waits;
};

extern const struct service txn_service;

#endif
