/* Ends the fan-out of a change that the cluster record also copies between broker groups, such as a
 * cluster-wide setting or a quota. */
#ifndef ADMIN_CLUSTER_REQUESTS_COPIED_CHANGE_H
#define ADMIN_CLUSTER_REQUESTS_COPIED_CHANGE_H

#include "admin/cluster/requests/fan_out.h"

/* Call this instead of fan_end(). If only some broker groups took the change, it also tells the
 * user how the others will get it. */
enum cli_exit copied_change_end(struct fan_out *fan);

#endif
