/* Serves administrative requests and clients' registrations: settings, users, status and summaries.
 * Each process_*.c file handles a family of requests. This service holds their state, which is not
 * replicated. Loop thread only. */
#ifndef BROKER_CORE_MANAGE_MANAGE_SERVICE_H
#define BROKER_CORE_MANAGE_MANAGE_SERVICE_H

#include "broker/core/manage/process_client.h"
#include "broker/core/manage/route_waits.h"
#include "broker/core/service.h"

struct manage_state {
    struct announcer announcer;
    struct route_waits route_waits;
    struct withdrawals *withdrawals;
    /* Monotonic time of the last warning about forwarding from an unknown peer. */
    uint64_t stranger_ms;
};

extern const struct service manage_service;

#endif
