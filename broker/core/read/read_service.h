/* Reads of the log and the store that take their time: their soft state. Loop thread only. */
#ifndef BROKER_CORE_READ_READ_SERVICE_H
#define BROKER_CORE_READ_READ_SERVICE_H

#include "broker/core/read/cold_reads.h"
#include "broker/core/read/key_searches.h"
#include "broker/core/read/store_reads.h"
#include "broker/core/service.h"

struct read_state {
    struct cold_reads cold_reads;
    struct store_reads store_reads;
    struct key_searches key_searches;
    uint64_t viewed_position; /* Of the message that a search of history is handing out; or 0. */
};

extern const struct service read_service;

#endif
