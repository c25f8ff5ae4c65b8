/* Tells a trend from a burst, for forecasts. Loop thread only. */
#ifndef BROKER_CORE_STATS_LASTING_RATE_H
#define BROKER_CORE_STATS_LASTING_RATE_H

#include "broker/core/stats/rates.h"

struct lasting_rate {
    double per_second;
    bool brief; /* Only the last minute shows this rate, so it says little about the next day. */
};

/* Zero if nothing but bursts was counted, or nothing in the last hour. */
struct lasting_rate lasting_rate(const struct rates *rates, enum rate_kind kind, struct slice key);

#endif
