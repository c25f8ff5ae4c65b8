/* What the groups of a node share: the threads that run their loops (docs/decisions/0080), and the
 * connections that carry their heartbeats and their calls to all other groups (0081). Main thread,
 * unless stated. */
#ifndef BROKER_HOST_MACHINERY_H
#define BROKER_HOST_MACHINERY_H

#include "broker/core/config/settings.h"
#include "common/loops/loop_pool.h"

struct machinery;
struct node_calls;
struct shared_links;

/* Borrows both for life. Errors: as group_tls_open(); *out is to be stopped all the same. */
WARN_UNUSED enum status machinery_start(const struct settings *settings, const struct log *log,
                                        struct machinery **out);
/* After the last group has been joined. */
void machinery_stop(struct machinery *machinery);

/* Any thread. */
struct loop_pool *machinery_pool(const struct machinery *machinery);
struct shared_links *machinery_links(const struct machinery *machinery);
struct node_calls *machinery_calls(const struct machinery *machinery);

#endif
