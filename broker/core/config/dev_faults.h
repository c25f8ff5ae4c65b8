/* The faults that `raftmq dev --faults` injects, so that application developers can test their
 * listeners. They are not a setting: main() accepts them only from `raftmq dev`. Pure. */
#ifndef BROKER_CORE_CONFIG_DEV_FAULTS_H
#define BROKER_CORE_CONFIG_DEV_FAULTS_H

#include "broker/core/config/settings.h"

/* The next two functions return true in the configured percentage of cases, and then log the fault.
 * The choice depends only on the seed and on which message is concerned. */

/* Whether to drop a producer's commit, so that the producer gets a check-back. */
bool dev_fault_drops_commit(const struct dev_faults *faults, const struct log *log,
                            struct slice producer_group, int64_t half_offset);
/* Whether to deliver a message to a consumer group twice. Never true for a system group. */
bool dev_fault_redelivers(const struct dev_faults *faults, const struct log *log,
                          struct slice group, struct slice topic, int32_t queue_id, int64_t offset);

/* Appends the messages of a pull's response, some of them twice, within `size_max` bytes. */
void dev_fault_repeat(const struct dev_faults *faults, const struct log *log, struct slice group,
                      struct slice messages, size_t size_max, struct buf *out);

#endif
