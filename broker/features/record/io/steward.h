/* A node's steward: keeps the node's copy of the topology, runs the replicas that it calls for, and
 * reports to the metadata group. It has a thread of its own if the cluster has a record. Main
 * thread. */
#ifndef BROKER_FEATURES_RECORD_IO_STEWARD_H
#define BROKER_FEATURES_RECORD_IO_STEWARD_H

#include "broker/host/node_replicas.h"

struct steward;

/* Everything is borrowed for life. */
struct steward_options {
    const struct settings *settings;
    struct node_board *board;
    struct acl_files *acl_files; /* May be NULL. */
    uint64_t descriptors;        /* As in node_replicas_options. */
};

/* Load the stored topology and start the replicas; waits for no other node.
 * Errors (logged; nothing runs): as node_replicas_boot(). */
WARN_UNUSED enum status steward_start(const struct steward_options *options, struct steward **out);

/* Call after settings_reload(). */
void steward_reloaded(struct steward *steward);

/* They belong to the steward's thread; a simulator may look at them. */
const struct node_replicas *steward_replicas(const struct steward *steward);

/* Stop all replicas in an orderly way, wait for them, and free the steward. */
void steward_stop(struct steward *steward);

#endif
