/* Notes what goes wrong for applications, for the findings (decision 0121). A request that succeeds
 * does not come here. Soft state of each replica. Loop thread only. */
#ifndef BROKER_CORE_CHANNEL_CLIENT_MISHAPS_H
#define BROKER_CORE_CHANNEL_CLIENT_MISHAPS_H

#include "broker/core/channel/request.h"
#include "common/remoting/diagnosis/mishaps.h"

/* In units of findingDelayMs: how long a topic that a send created may be reported as mistyped. */
enum { CREATION_MEMORY_DELAYS = 60 };

/* As mishaps_note(), with the channel as the client. */
struct mishap *client_mishap(struct broker *broker, const struct channel *channel,
                             struct mishap_event event);

/* A request has failed. Only failures that the application causes count. Denials and quotas are
 * noted where they are decided. */
void client_mishap_rejected(struct broker *broker, const struct request *request,
                            enum status status);

/* The channel's user lacks a right to publish or subscribe. */
void client_mishap_denied(struct broker *broker, const struct channel *channel, bool of_topic,
                          struct slice name, const char *right);

#endif
