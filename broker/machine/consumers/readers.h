/* Which consumer groups read a topic anywhere in the cluster, from feature level 4 on
 * (decision 0092). Loop thread only. */
#ifndef BROKER_MACHINE_CONSUMERS_READERS_H
#define BROKER_MACHINE_CONSUMERS_READERS_H

#include "broker/machine/consumers/backlog.h"

/* Like machine_offsets_visit(), but also reports offset 0 of queue 0 for each consumer group that
 * has offsets for a local topic only in other broker groups. */
void machine_readers_visit(const struct machine *machine, offset_visit *visit, void *context);

/* True if the consumer group read the topic elsewhere before this broker group got the topic. */
bool machine_reader_precedes(const struct machine *machine, struct slice group,
                             const struct topic *topic);

/* The log time from which the consumer group is known to read the topic; UINT64_MAX: it is not. */
uint64_t machine_reader_since_ms(const struct machine *machine, struct slice group,
                                 const struct topic *topic);

#endif
