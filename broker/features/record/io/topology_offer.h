/* What a node does with a topology that it is sent. Pure; any thread. */
#ifndef BROKER_FEATURES_RECORD_IO_TOPOLOGY_OFFER_H
#define BROKER_FEATURES_RECORD_IO_TOPOLOGY_OFFER_H

#include "broker/core/config/settings.h"

enum offer_source {
    OFFER_BY_RECORD, /* The response to the node's own report. */
    OFFER_BY_BROKER, /* Some broker of the same cluster name, which may have another record. */
};

enum offer_verdict {
    OFFER_TAKE,
    OFFER_STALE,   /* The stored one is as new or newer. */
    OFFER_FOREIGN, /* It is another cluster's, or may be. */
    OFFER_HINT,    /* It shows a joining node where to report, and the record decides. */
};

/* `stored` is NULL if the node has no topology. */
enum offer_verdict topology_offer_judge(const struct settings *settings,
                                        const struct topology *stored,
                                        const struct topology *offered, enum offer_source source);

/* Is `offered` of a cluster that was restored in the place of `stored`, which may be NULL? */
bool topology_succeeds(const struct settings *settings, const struct topology *stored,
                       const struct topology *offered);

#endif
