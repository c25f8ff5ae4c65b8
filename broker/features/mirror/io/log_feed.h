/* STANDBY_READ at the leader of a group that a standby follows. Loop thread only. */
#ifndef BROKER_FEATURES_MIRROR_IO_LOG_FEED_H
#define BROKER_FEATURES_MIRROR_IO_LOG_FEED_H

#include "broker/core/channel/request.h"
#include "broker/features/mirror/requests/standby_wire.h"

struct group_host;

/* `under_way` counts the reads, and must last until the replica has closed.
 * Returns STATUS_PENDING, or STATUS_OVERLOADED. */
enum status log_feed_read(struct group_host *host, const struct reply_to *to,
                          const struct standby_call *call, unsigned *under_way);

/* Responds with a struct of standby_wire.h, and the bytes that follow it. */
void standby_respond(struct broker *broker, const struct reply_to *to, const void *words,
                     size_t size, struct slice bytes);

#endif
