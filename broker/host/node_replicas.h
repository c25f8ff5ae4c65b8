/* The replicas that run on a node. Starts, stops and deletes them until they match a view.
 * The steward's thread, except where noted. Times are monotonic milliseconds. */
#ifndef BROKER_HOST_NODE_REPLICAS_H
#define BROKER_HOST_NODE_REPLICAS_H

#include "broker/host/node_view.h"

#include <uv.h>

struct acl_files;
struct group_host;
struct machinery;
struct node_replicas;

/* Everything is borrowed for life. */
struct node_replicas_options {
    const struct settings *settings;
    const struct log *log;
    uv_loop_t *loop;
    struct node_board *board;
    struct machinery *machinery;
    struct metadata_ports *metadata_ports;
    struct acl_files *acl_files; /* May be NULL. */
    uint64_t descriptors;        /* To divide among the groups; 0: leave the budget as it is. */
};

struct node_replicas *node_replicas_new(const struct node_replicas_options *options);

/* Post a view of this topology, and work towards it from now on. Takes the topology (or NULL). */
void node_replicas_aim(struct node_replicas *replicas, struct topology *topology);
/* The view that was posted last. */
const struct node_view *node_replicas_view(const struct node_replicas *replicas);

/* Start the replicas of the first view, and wait until each is open or waits for other nodes.
 * Errors: as group_host_started(), of a configured broker group. */
WARN_UNUSED enum status node_replicas_boot(struct node_replicas *replicas, uint64_t now);

/* Do what is due, without waiting. True if a stop or a deletion is under way: call again soon. */
bool node_replicas_tick(struct node_replicas *replicas, uint64_t now);

/* The record has the topology of the last view, and has seen enough other copies of the groups that
 * this node has left, except those whose numbers `keep` lists. Only then is their data deleted. */
void node_replicas_confirm(struct node_replicas *replicas, struct slice keep, uint64_t now);

/* The newest revision whose stops and confirmed deletions are complete; 0: none. */
uint64_t node_replicas_revision(const struct node_replicas *replicas);
/* Is a former replica's data still there at that revision, for want of the record's word? */
bool node_replicas_keeps(const struct node_replicas *replicas);
/* Why a replica does not run or is not deleted; empty if all is well. Valid until the next call. */
const char *node_replicas_problem(struct node_replicas *replicas);

/* The settings were reloaded. Any thread. */
void node_replicas_reloaded(struct node_replicas *replicas);
/* NULL if the group has no thread here. The next tick may free the result. */
struct group_host *node_replicas_host(const struct node_replicas *replicas, struct slice name);

/* Ask all to stop. No tick may follow. */
void node_replicas_stop(struct node_replicas *replicas);
/* After the loop has ended: wait until all have stopped. */
void node_replicas_free(struct node_replicas *replicas);

#endif
