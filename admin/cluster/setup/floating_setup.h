/* Floating addresses in the files that `cluster init` and `node init` write. */
#ifndef ADMIN_CLUSTER_SETUP_FLOATING_SETUP_H
#define ADMIN_CLUSTER_SETUP_FLOATING_SETUP_H

#include "admin/cli.h"
#include "common/base/cluster/host.h"

/* What the operator runs on each host, once its node has started. */
#define FLOATING_SETUP_COMMANDS                                                                    \
    "  sudo raftmq-broker -c /etc/raftmq/broker.conf --write-keepalived\n"                         \
    "  sudo systemctl enable keepalived && sudo systemctl reload-or-restart keepalived\n"

/* A new cluster. All members are borrowed. */
struct floating_cluster {
    const struct host *hosts;
    size_t host_count;
    struct slice groups; /* The names of the broker groups, separated by semicolons. */
    size_t group_count;
    bool everywhere; /* Each host runs every broker group. */
};

/* Checks the value of --floating, and appends that of floatingAddresses to *setting. Blocks to
 * resolve the hosts' names; one that does not resolve here is checked later, on the hosts.
 * Errors: CLI_USAGE, reported. */
enum cli_exit floating_setup(struct cli *cli, const char *option,
                             const struct floating_cluster *cluster, struct buf *setting);

#endif
