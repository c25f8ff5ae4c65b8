/* Whether a change of a topic can delete its messages, and so needs the right to delete. Pure. */
#ifndef BROKER_CORE_METADATA_TOPIC_LOSSES_H
#define BROKER_CORE_METADATA_TOPIC_LOSSES_H

#include "broker/machine/machine.h"

/* Returns a static phrase that names the part of the change that can delete messages, or NULL if
 * none can. `default_ms` is the broker group's retention; 0 means unlimited. */
const char *topic_change_loss(const struct topic *known, const struct topic_spec *spec,
                              uint64_t default_ms);

#endif
