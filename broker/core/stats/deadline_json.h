/* The members with which every response says when unfinished work is deleted. Pure. */
#ifndef BROKER_CORE_STATS_DEADLINE_JSON_H
#define BROKER_CORE_STATS_DEADLINE_JSON_H

#include "broker/machine/operations/operation_loss.h"
#include "common/remoting/json_text.h"

/* Adds deadlineTime, deadlineRule, deadlineForecast and deadlinePassed to the open object, unless
 * `deadline_ms` is 0. Times are the log's. */
void deadline_put(struct json_writer *json, uint64_t deadline_ms, enum loss_rule rule,
                  uint64_t now_ms);

#endif
