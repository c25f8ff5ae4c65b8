/* Which consumer groups read a topic anywhere in the cluster, from feature level 4 on
 * (docs/decisions/0092). Loop thread only. */
#ifndef BROKER_MACHINE_CONSUMERS_READERS_H
#define BROKER_MACHINE_CONSUMERS_READERS_H

#include "broker/machine/consumers/backlog.h"

/* As machine_offsets_visit(), and with offset 0 of queue 0 for each consumer group that has offsets
 * in one of this group's topics only elsewhere. */
void machine_readers_visit(const struct machine *machine, offset_visit *visit, void *context);

/* Did the consumer group read the topic before it came to this broker group? */
bool machine_reader_precedes(const struct machine *machine, struct slice group,
                             const struct topic *topic);

#endif
