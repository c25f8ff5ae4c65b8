/* The lives of topics and consumer groups, and the deferred deletions that end them
 * (docs/decisions/0092). Nothing here has an effect below feature level 4. */
#ifndef BROKER_MACHINE_METADATA_LIVES_H
#define BROKER_MACHINE_METADATA_LIVES_H

#include "broker/machine/items/items.h"
#include "broker/machine/machine.h"

/* The feature level has reached 4. */
void lives_begin(struct machine *machine);
/* A topic or consumer group may have been created, with this stamp, or deleted. Ignores other
 * kinds. */
void life_follow(struct machine *machine, enum item_kind kind, struct slice name, uint64_t stamp);
/* Call after each operation that succeeded. */
void lives_follow(struct machine *machine, const struct operation *operation);

/* Is all that it holds older than this log time? The key is a topic's or a consumer group's. */
bool life_ended_by(const struct machine *machine, struct slice key, uint64_t time_ms);

#endif
