/* Runs the mirrors of the groups that this node leads (docs/decisions/0073). It keeps nothing that
 * the group's log cannot restore, and does no I/O. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_ENGINE_H
#define BROKER_FEATURES_MIRROR_ENGINE_ENGINE_H

#include "broker/features/mirror/engine/links/context.h"
#include "broker/features/mirror/engine/stats.h"
#include "common/base/map.h"

struct engine {
    const struct mirror_ports *ports;
    struct map mirrors; /* By group. */
    uint64_t polling_until_ms;
};

/* Borrows ports for life. */
void engine_init(struct engine *engine, const struct mirror_ports *ports);
/* Closes all connections. */
void engine_close(struct engine *engine);

/* The broker groups that this node hosts, at most GROUPS_PER_NODE_MAX. Copies them. */
void engine_follow(struct engine *engine, const struct mirror_group *groups, size_t count);
/* One of them leads and has a mirror. Without this the engine makes no connection. */
void engine_alert(struct engine *engine);
/* Call after any event. Returns the milliseconds after which to call it anyway. */
uint64_t engine_turn(struct engine *engine);
/* Replaces the figures; the caller holds the lock. */
void engine_publish(const struct engine *engine, struct mirror_stats *stats);

#endif
