/* How much a broker group holds in lite topics and LMQs. Loop thread only. */
#ifndef BROKER_FEATURES_LITE_STATE_LITE_TOTALS_H
#define BROKER_FEATURES_LITE_STATE_LITE_TOTALS_H

#include <stdint.h>

struct machine;

struct lite_totals {
    uint64_t queues; /* The number of lite queues, excluding those that retention has emptied. */
    uint64_t entries;
    uint64_t subscriptions;
};
struct lite_totals lite_totals(const struct machine *machine);

/* Fills in the rows of lite subscriptions and their clients. */
struct bounds;
void lite_state_bounds(const struct machine *machine, struct bounds *bounds);

#endif
