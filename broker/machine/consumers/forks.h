/* What apply does for fork.h. Private to broker/machine; loop thread only. */
#ifndef BROKER_MACHINE_CONSUMERS_FORKS_H
#define BROKER_MACHINE_CONSUMERS_FORKS_H

#include "broker/machine/machine.h"

/* Forks every queue. Does nothing below feature level 4. */
void fork_group(struct machine *machine, uint64_t time_ms);

void fork_topic_grown(struct machine *machine, struct topic *topic);
void fork_topic_deleted(struct machine *machine, struct topic *topic);

/* The first half offset that no log which began before this time can have given out. */
int64_t half_offset_floor(uint64_t time_ms);

#endif
