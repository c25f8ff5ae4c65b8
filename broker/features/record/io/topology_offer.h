/* Decides whether a node adopts a topology that it has received. Pure; any thread. */
#ifndef BROKER_FEATURES_RECORD_IO_TOPOLOGY_OFFER_H
#define BROKER_FEATURES_RECORD_IO_TOPOLOGY_OFFER_H

#include "broker/core/config/settings.h"

enum offer_source {
    /* The topology came from the controller, in response to the node's own report. */
    OFFER_BY_RECORD,
    /* The topology came from some broker with the same cluster name, which may have another
     * record. */
    OFFER_BY_BROKER,
};

enum offer_verdict {
    OFFER_TAKE,
    OFFER_STALE,   /* The stored topology is as new as the offered one, or newer. */
    OFFER_FOREIGN, /* The offered topology belongs, or may belong, to another cluster. */
    /* A joining node uses the offered topology only to find the metadata group and report to it. */
    OFFER_HINT,
};

/* Decides what the node does with the offered topology. `stored` is NULL if the node has none. */
enum offer_verdict topology_offer_judge(const struct settings *settings,
                                        const struct topology *stored,
                                        const struct topology *offered, enum offer_source source);

/* Whether `offered` belongs to a cluster that was restored to replace the cluster of `stored`.
 * False if `stored` is NULL. */
bool topology_succeeds(const struct settings *settings, const struct topology *stored,
                       const struct topology *offered);

#endif
