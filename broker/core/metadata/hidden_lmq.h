/* Requests that name an ordinary topic never reach the LMQ of that name. Loop thread only. */
#ifndef BROKER_CORE_METADATA_HIDDEN_LMQ_H
#define BROKER_CORE_METADATA_HIDDEN_LMQ_H

#include "broker/machine/machine.h"

/* For a topic that does not exist yet. STATUS_EXISTS: it would hide an LMQ. Other errors are those
 * of a store read, so call it before the request has any effect. */
WARN_UNUSED enum status new_topic_check_lmq(const struct machine *machine, struct slice topic);

#endif
