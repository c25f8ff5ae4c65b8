/* An operator's copy goes to a consumer group's retry topic, and names its subject in a property: a
 * dead letter that is replayed, or a message that is resent. Apply stores one copy of a subject,
 * and none of a letter that is given up (decision 0015). Feature level 9; loop thread only. */
#ifndef BROKER_MACHINE_CONSUMERS_REMEDIES_H
#define BROKER_MACHINE_CONSUMERS_REMEDIES_H

#include "broker/machine/machine.h"

/* These two read a paged row (store_access.h). */
bool remedy_is_spent(const struct machine *machine, struct slice retry_topic,
                     struct slice properties);
bool letter_is_replayed(const struct machine *machine, struct slice letter_topic, int32_t queue_id,
                        int64_t offset);

#endif
