/* The end of a change that the cluster record copies between broker groups by itself, such as a
 * setting for the cluster or a quota. */
#ifndef ADMIN_CLUSTER_COPIED_CHANGE_H
#define ADMIN_CLUSTER_COPIED_CHANGE_H

#include "admin/cluster/fan_out.h"

/* In place of fan_end(). It also says what becomes of a change that only some groups have. */
enum cli_exit copied_change_end(struct fan_out *fan);

#endif
