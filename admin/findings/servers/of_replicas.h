/* Findings from what the responding replicas report about their disks, clocks, certificates and
 * broker groups. Pure. */
#ifndef ADMIN_FINDINGS_SERVERS_OF_REPLICAS_H
#define ADMIN_FINDINGS_SERVERS_OF_REPLICAS_H

#include <jansson.h>

void replica_findings(const json_t *groups, json_t *findings);

/* Both times are milliseconds since the epoch; an expiry of 0 means no certificate. */
void certificate_findings(const char *host, json_int_t expiry_ms, json_int_t now_ms,
                          json_t *findings);

#endif
