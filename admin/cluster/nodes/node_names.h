/* Resolves a node that the user names by id, by host, or by one of its addresses. */
#ifndef ADMIN_CLUSTER_NODES_NODE_NAMES_H
#define ADMIN_CLUSTER_NODES_NODE_NAMES_H

#include "admin/cli.h"
#include "common/base/buf.h"

/* The argument of a CLI_NUMBER flag that also takes a node's host. The command gets the id. */
#define NODE_ARGUMENT "ID|HOST"

/* Accepts a number as the id without asking the cluster. A host must belong to exactly one node;
 * otherwise the failure is reported. Blocks for DNS. The console accepts only numbers. */
enum cli_exit node_id_of(struct cli *cli, const char *name, int64_t *id);

/* Returns a list with commas, or NULL, with each host replaced by its id. The result borrows
 * `names` or `ids`, which must be empty. An unknown host is reported and stays, so that the caller
 * rejects it like an unknown id. */
const char *node_ids_of(struct cli *cli, const char *names, struct buf *ids);

#endif
