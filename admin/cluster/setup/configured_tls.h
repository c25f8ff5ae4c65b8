/* Derives the CLI's TLS options from a broker's configuration, for commands that run on behalf of a
 * node and connect to its cluster. Any thread. */
#ifndef ADMIN_CLUSTER_SETUP_CONFIGURED_TLS_H
#define ADMIN_CLUSTER_SETUP_CONFIGURED_TLS_H

#include "admin/cli.h"

struct config;

/* Reads a broker's tls.enable and tls.client.* settings. The result borrows from `config`. */
struct cli_tls configured_tls(const struct config *config);

#endif
