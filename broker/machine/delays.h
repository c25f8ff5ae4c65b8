/* Reading the delayed messages that wait. Loop thread only. */
#ifndef BROKER_MACHINE_DELAYS_H
#define BROKER_MACHINE_DELAYS_H

#include "broker/machine/machine.h"

/* In all of its queues; takes time in proportion to their number. */
uint64_t topic_delayed_count(const struct topic *topic);

#endif
