/* Waits until the clients of a drained node have moved to the new leaders. */
#ifndef ADMIN_CLUSTER_NODES_CLIENT_DRAIN_H
#define ADMIN_CLUSTER_NODES_CLIENT_DRAIN_H

#include "admin/cli.h"

struct client_drain {
    int64_t node_id;
    const char *broker;   /* The only broker group to watch, or NULL to watch all. */
    uint64_t refresh_ms;  /* How often clients poll their routes. */
    uint64_t deadline_ms; /* The monotonic time at which the wait fails. */
};

/* Blocks until the node's clients and floating addresses have moved, and reports progress on
 * cli->err. Returns CLI_FAILED if the deadline comes first. */
enum cli_exit client_drain_wait(struct cli *cli, const struct client_drain *drain);

#endif
