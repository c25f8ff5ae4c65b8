/* Clients' registrations and operators' requests: their soft state. Loop thread only. */
#ifndef BROKER_CORE_MANAGE_MANAGE_SERVICE_H
#define BROKER_CORE_MANAGE_MANAGE_SERVICE_H

#include "broker/core/manage/process_client.h"
#include "broker/core/manage/route_waits.h"
#include "broker/core/service.h"

struct manage_state {
    struct announcer announcer;
    struct route_waits route_waits;
    struct withdrawals *withdrawals;
    uint64_t stranger_ms; /* Monotonic time of the last line about one that wanted to forward. */
};

extern const struct service manage_service;

#endif
