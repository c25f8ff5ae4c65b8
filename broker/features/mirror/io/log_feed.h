/* Serves STANDBY_READ at the leader of a source group, by reading committed frames from its log.
 * Loop thread only. */
#ifndef BROKER_FEATURES_MIRROR_IO_LOG_FEED_H
#define BROKER_FEATURES_MIRROR_IO_LOG_FEED_H

#include "broker/core/channel/request.h"
#include "broker/features/mirror/requests/standby_wire.h"

struct group_host;

/* Starts a read, and responds when it is done. *under_way counts the running reads, and must stay
 * valid until the replica has closed. Returns STATUS_PENDING or STATUS_OVERLOADED. */
enum status log_feed_read(struct group_host *host, const struct reply_to *to,
                          const struct standby_call *call, unsigned *under_way);

/* Responds with `words`, a struct of standby_wire.h, followed by `bytes`. */
void standby_respond(struct broker *broker, const struct reply_to *to, const void *words,
                     size_t size, struct slice bytes);

#endif
