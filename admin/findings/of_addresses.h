/* Tries, from this machine, the addresses that the cluster hands to clients besides those of its
 * replicas: the routes, the external addresses and the gRPC gateways. Reports no failure. */
#ifndef ADMIN_FINDINGS_OF_ADDRESSES_H
#define ADMIN_FINDINGS_OF_ADDRESSES_H

#include "admin/cli.h"

#include <jansson.h>

/* A host that does not respond costs one timeout for each setting that names it. */
void address_findings(const struct cli *cli, const json_t *groups, json_t *findings);

#endif
