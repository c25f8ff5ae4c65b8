/* The engine does the copying for the mirrors of the broker groups that this node leads
 * (decision 0073). It is a client of both the source and the local replica, and polls its
 * requests in short steps. It keeps nothing that the group's log cannot restore, so a new leader's
 * engine can resume the work. All its I/O goes through ports.h. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_ENGINE_H
#define BROKER_FEATURES_MIRROR_ENGINE_ENGINE_H

#include "broker/features/mirror/engine/links/context.h"
#include "broker/features/mirror/engine/stats.h"
#include "common/base/map.h"

struct engine {
    const struct mirror_ports *ports;
    struct map mirrors; /* Keyed by the name of the broker group. */
    uint64_t polling_until_ms;
};

/* Borrows `ports` for the engine's lifetime. */
void engine_init(struct engine *engine, const struct mirror_ports *ports);
/* Closes all connections. */
void engine_close(struct engine *engine);

/* Tells the engine which broker groups this node hosts, at most GROUPS_PER_NODE_MAX. Copies the
 * array. */
void engine_follow(struct engine *engine, const struct mirror_group *groups, size_t count);
/* Tells the engine that this node leads a group that has a mirror. Without this call, the engine
 * makes no connection. */
void engine_alert(struct engine *engine);
/* Advances all mirrors; call it after any event. Returns the milliseconds after which to call it
 * again if no event comes. */
uint64_t engine_turn(struct engine *engine);
/* Replaces the figures in `stats` with the current ones. The caller holds stats->lock. */
void engine_publish(const struct engine *engine, struct mirror_stats *stats);

#endif
