/* Watches applications for mistakes (decision 0121). Soft state. Loop thread only. */
#ifndef BROKER_CORE_OBSERVE_OBSERVE_SERVICE_H
#define BROKER_CORE_OBSERVE_OBSERVE_SERVICE_H

#include "broker/core/service.h"
#include "common/base/buf.h"

extern const struct service observe_service;

/* Appends a report (common/remoting/diagnosis/observations.h), with `leads` if it covers the whole
 * broker group. It changes nothing, and must run within an attempt (store_reads.h). */
void observe_report(struct broker *broker, struct buf *out);

#endif
