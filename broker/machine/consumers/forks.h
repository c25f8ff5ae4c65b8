/* How apply starts and ends the watches that fork.h reads. Private to broker/machine; loop thread
 * only. */
#ifndef BROKER_MACHINE_CONSUMERS_FORKS_H
#define BROKER_MACHINE_CONSUMERS_FORKS_H

#include "broker/machine/machine.h"

/* Records a fork (fork.h) of every queue of the broker group. Does nothing below feature level
 * 4. */
void fork_group(struct machine *machine, uint64_t time_ms);

void fork_topic_grown(struct machine *machine, struct topic *topic);
void fork_topic_deleted(struct machine *machine, struct topic *topic);

/* Returns the first half offset that no log can have given out before this time. */
int64_t half_offset_floor(uint64_t time_ms);

#endif
