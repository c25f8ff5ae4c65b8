/* The lag of a consumer group in the lite topics of the topic that it is bound to. */
#ifndef ADMIN_CLUSTER_METADATA_LITE_LAG_H
#define ADMIN_CLUSTER_METADATA_LITE_LAG_H

#include "admin/cluster/brokers.h"

/* Sums over all lite topics of one broker group. */
struct lite_lag {
    int64_t count;
    int64_t end;
    int64_t lag;
};

/* Sums the consumer group's lag over the lite topics, reading them in pages. All sums are 0 if the
 * broker group lacks the topic. */
enum cli_exit lite_lag_read(struct cli *cli, const struct broker_data *broker, const char *topic,
                            const char *group, struct lite_lag *sum);

#endif
