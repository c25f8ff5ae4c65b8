/* Where in the log a topic's bytes lie. Loop thread only. */
#ifndef BROKER_MACHINE_RETENTION_LOG_SIZES_H
#define BROKER_MACHINE_RETENTION_LOG_SIZES_H

#include "broker/machine/machine.h"

/* Returns an upper bound on the bytes of the topic's messages from `position` on, which is close if
 * that is near the log's front. The current index_scope records a failed read. */
uint64_t machine_topic_size_from(const struct machine *machine, const struct topic *topic,
                                 uint64_t position);

#endif
