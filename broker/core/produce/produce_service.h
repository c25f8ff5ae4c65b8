/* Serves producers: sends, timers (delayed messages) and recalls. A send is validated, encoded once
 * into the open batch, and answered when it is applied; start with process_send.c. This service
 * holds the state around sends that is not replicated. Loop thread only. */
#ifndef BROKER_CORE_PRODUCE_PRODUCE_SERVICE_H
#define BROKER_CORE_PRODUCE_PRODUCE_SERVICE_H

#include "broker/core/produce/receipts.h"
#include "broker/core/produce/reply_search.h"
#include "broker/core/produce/scheduler.h"
#include "broker/core/produce/send_home.h"
#include "broker/core/produce/send_scratch.h"
#include "broker/core/service.h"

struct produce_state {
    struct scheduler scheduler;
    struct recaller *recaller;
    struct receipts receipts;
    struct home_sends home_sends;
    struct reply_searches reply_searches;
    struct send_scratch send_scratch;
};

extern const struct service produce_service;

#endif
