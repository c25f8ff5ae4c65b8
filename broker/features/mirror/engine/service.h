/* The mirror engine's thread and sockets. Main thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_SERVICE_H
#define BROKER_FEATURES_MIRROR_ENGINE_SERVICE_H

#include "broker/core/config/settings.h"
#include "broker/features/mirror/engine/stats.h"

struct mirror_service;
struct node_board;

/* Borrows settings, board and stats (which may be NULL) for life.
 * Errors (logged; *out is NULL): STATUS_INVALID_ARGUMENT if a TLS file cannot be used. */
WARN_UNUSED enum status mirror_service_start(const struct settings *settings,
                                             struct node_board *board, struct mirror_stats *stats,
                                             struct mirror_service **out);

/* Before the broker groups stop. Accepts NULL. */
void mirror_service_stop(struct mirror_service *service);

#endif
