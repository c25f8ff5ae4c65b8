/* Pulls, pops, offsets and locks: their soft state. Loop thread only. */
#ifndef BROKER_CORE_CONSUME_CONSUME_SERVICE_H
#define BROKER_CORE_CONSUME_CONSUME_SERVICE_H

#include "broker/core/consume/pop_sweeper.h"
#include "broker/core/consume/pops.h"
#include "broker/core/consume/pulls.h"
#include "broker/core/consume/subscription_inquiry.h"
#include "broker/core/service.h"

struct consume_state {
    struct pulls pulls;
    struct pops pops;
    struct subscription_inquiries inquiries;
    enum pop_sweep pop_sweep;
    uint64_t readers_look_ms; /* Monotonic; see untracked_readers.h. */
};

extern const struct service consume_service;

#endif
