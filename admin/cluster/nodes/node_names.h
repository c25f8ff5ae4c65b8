/* Resolves a node that the user names by id, by host, or by one of its addresses. */
#ifndef ADMIN_CLUSTER_NODES_NODE_NAMES_H
#define ADMIN_CLUSTER_NODES_NODE_NAMES_H

#include "admin/cli.h"

/* Accepts a number as the id without asking the cluster. A host must belong to exactly one node;
 * otherwise the failure is reported. Blocks for DNS. The console accepts only numbers. */
enum cli_exit node_id_of(struct cli *cli, const char *name, int64_t *id);

#endif
