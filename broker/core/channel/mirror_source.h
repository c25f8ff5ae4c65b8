/* What the source of the group's mirror means for other services. Loop thread only. */
#ifndef BROKER_CORE_CHANNEL_MIRROR_SOURCE_H
#define BROKER_CORE_CHANNEL_MIRROR_SOURCE_H

#include "broker/core/channel/request.h"

/* Whether the group holds a copy of an Apache broker, and has not switched yet. */
bool mirror_copies_apache(const struct broker *broker);
/* Whether the request is that of the running mirror's engine. */
bool mirror_is_asking(const struct broker *broker, const struct request *request);
/* Whether the request is the engine's, and a super user has chosen the mirror's source. Otherwise
 * whoever may start a mirror could bring in a super user of their own. */
bool mirror_acts_as_super(const struct broker *broker, const struct request *request);

#endif
