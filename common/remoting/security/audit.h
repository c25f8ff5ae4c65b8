/* Audit lines: who did what, from where. They are written at every log level. Any thread. */
#ifndef COMMON_REMOTING_SECURITY_AUDIT_H
#define COMMON_REMOTING_SECURITY_AUDIT_H

#include "common/base/host.h"
#include "common/base/log.h"
#include "common/remoting/command.h"

/* Limits the denials that one loop logs. Zeroed at first. */
struct audit_limit {
    uint64_t period_end_ms;
    uint32_t written;
    uint64_t suppressed;
};

/* An administrative request was admitted. Logs the header fields that name its target, and
 * `detail`, but never the body or the signature. */
void audit_change(const struct log *log, struct slice user, struct host from,
                  const struct command *request, struct slice detail);

/* `user` is only a claim. now_ms is monotonic. */
void audit_denial(const struct log *log, struct audit_limit *limit, uint64_t now_ms,
                  struct slice user, struct host from, int32_t code, struct slice reason);

#endif
