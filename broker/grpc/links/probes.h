/* Finds the replicas on other nodes that are frozen or silent, and moves links away from them. Such
 * a replica closes no connection, and looks like an idle one to a long poll. Each replica in use
 * gets one request a round, however many links use it. Gateway thread. */
#ifndef BROKER_GRPC_LINKS_PROBES_H
#define BROKER_GRPC_LINKS_PROBES_H

#include "broker/grpc/links/catalog.h"

/* Call once a second for each target. Sets target->addresses.silent. */
void probes_begin_round(struct target *target);

/* Call after that for each link to the target. Closes its connection if that leads to a silent
 * replica while another responds, so that its pending requests fail and are repeated there. */
void probes_watch(struct target *target, struct link *link);

void probes_disconnect(struct target *target);
/* Call once all requests have ended. */
void probes_close(struct target *target);

#endif
