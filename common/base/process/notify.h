/* Readiness notification for systemd and `raftmq dev`: the protocol of sd_notify(3). */
#ifndef COMMON_BASE_PROCESS_NOTIFY_H
#define COMMON_BASE_PROCESS_NOTIFY_H

#include "common/base/log.h"

/* Send a state such as "READY=1" to $NOTIFY_SOCKET, if that is set. Logs a failure. Main thread. */
void notify_supervisor(const struct log *log, const char *state);

#endif
