/* Describes a record of lost work, for its finding and for `raftmq loss list`. Loop thread only. */
#ifndef BROKER_CORE_OBSERVE_LOSS_JSON_H
#define BROKER_CORE_OBSERVE_LOSS_JSON_H

#include "broker/machine/consumers/losses.h"
#include "common/remoting/json_text.h"

struct broker;

/* Adds all but the names of its group and topic to the open object. */
void loss_put(const struct broker *broker, const struct loss *loss, struct json_writer *json);

#endif
