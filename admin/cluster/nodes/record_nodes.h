/* Lists the nodes of the cluster record, including nodes that hold no replica. */
#ifndef ADMIN_CLUSTER_NODES_RECORD_NODES_H
#define ADMIN_CLUSTER_NODES_RECORD_NODES_H

#include "admin/cluster/requests/record.h"

/* Prints a row for each node. `via` is as for record_open(). If the metadata group has no leader,
 * fails instead of printing possibly stale rows, because scripts act on the result. */
enum cli_exit record_nodes_print(struct cli *cli, const char *via);

#endif
