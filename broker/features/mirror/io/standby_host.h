/* Serves the requests of standby_wire.h that the core has admitted: as a source, or as a member of
 * a standby. Loop thread only. */
#ifndef BROKER_FEATURES_MIRROR_IO_STANDBY_HOST_H
#define BROKER_FEATURES_MIRROR_IO_STANDBY_HOST_H

#include "broker/core/channel/request.h"
#include "broker/features/mirror/requests/standby_wire.h"

struct group_host;
struct standby_host;

/* The port `standby` of a group_host. Creates host->standby at the first request. */
enum status standby_host_serve(void *context, struct request *request,
                               const struct standby_call *call, struct slice bytes);

/* These accept NULL. */
void standby_host_tick(struct standby_host *standby, uint64_t now_ms);
/* Cancels the jobs, which end while the loop runs. */
void standby_host_stop(struct standby_host *standby);
/* Once the loop has ended, and before the store closes. Blocks. */
void standby_host_free(struct standby_host *standby);

#endif
