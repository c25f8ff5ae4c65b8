/* Nodes as people name them: by id, by host, or by one of their addresses. */
#ifndef ADMIN_CLUSTER_NODE_NAMES_H
#define ADMIN_CLUSTER_NODE_NAMES_H

#include "admin/cli.h"

/* A number is taken as it is, without a request. A host must be that of exactly one node;
 * otherwise the failure is reported. Blocks for DNS. The console takes numbers only. */
enum cli_exit node_id_of(struct cli *cli, const char *name, int64_t *id);

#endif
