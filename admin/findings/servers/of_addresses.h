/* Checks from this machine that the addresses which the cluster gives to clients are reachable: the
 * routes, the external addresses and the gRPC gateways. The replicas' own addresses are checked
 * elsewhere. It prints no error if a request fails. */
#ifndef ADMIN_FINDINGS_SERVERS_OF_ADDRESSES_H
#define ADMIN_FINDINGS_SERVERS_OF_ADDRESSES_H

#include "admin/cli.h"

#include <jansson.h>

/* A host that does not respond costs one timeout for each setting that names it. */
void address_findings(const struct cli *cli, const json_t *groups, json_t *findings);

#endif
