/* How much of its bounds the replicated state uses. Loop thread only. */
#ifndef BROKER_MACHINE_MACHINE_BOUNDS_H
#define BROKER_MACHINE_MACHINE_BOUNDS_H

#include "common/remoting/diagnosis/bounds.h"

enum {
    LOCKS_MAX = 262144,
    TOPICS_TOLD_MAX = 14 * 1024 * 1024, /* Bytes of all topics in a registration. */
};

struct machine;

/* Fills in the rows of the replicated state, in constant time. */
void machine_bounds(const struct machine *machine, struct bounds *bounds);

#endif
