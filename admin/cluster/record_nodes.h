/* The nodes of the cluster record, including those that hold no replica. */
#ifndef ADMIN_CLUSTER_RECORD_NODES_H
#define ADMIN_CLUSTER_RECORD_NODES_H

#include "admin/cluster/record.h"

/* Prints a row for each node. `via` is as for record_open(). Without a leader of the metadata
 * group it reports the failure and prints no row, since scripts act on the result. */
enum cli_exit record_nodes_print(struct cli *cli, const char *via);

#endif
