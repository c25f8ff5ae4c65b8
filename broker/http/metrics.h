/* Writes a node's /metrics page. docs/reference/monitoring.md lists the metric families. Any
 * thread. */
#ifndef BROKER_HTTP_METRICS_H
#define BROKER_HTTP_METRICS_H

#include "broker/http/readings.h"

void metrics_write(struct readings *readings, struct buf *out);

#endif
