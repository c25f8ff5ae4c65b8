/* How much of its bounds a replica uses, apart from those of its host. Loop thread only. */
#ifndef BROKER_CORE_BROKER_BOUNDS_H
#define BROKER_CORE_BROKER_BOUNDS_H

#include "common/remoting/diagnosis/bounds.h"

struct broker;

/* Takes constant time. Only a leader reports the replicated state. */
struct bounds broker_bounds(const struct broker *broker);
/* Fills in the long polls, which belong to consumer groups. Borrows the broker. */
void broker_bound_items(const struct broker *broker, struct bound_items items[BOUND_COUNT]);

#endif
