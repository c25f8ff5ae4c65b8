/* The figures of GET_BROKER_RUNTIME_INFO about load, in the formats that rocketmq-exporter parses.
 * Loop thread only. Source: AdminBrokerProcessor, StoreStatsService (RocketMQ 5.3.3). */
#ifndef BROKER_CORE_STATS_RUNTIME_LOAD_H
#define BROKER_CORE_STATS_RUNTIME_LOAD_H

#include "common/remoting/json_text.h"

struct broker;

/* Appends the load figures as members of the JSON object that is being written. */
void runtime_load_put(struct broker *broker, struct json_writer *json);

#endif
