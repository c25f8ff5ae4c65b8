/* Lite topics and LMQs: very many small queues that share their messages with an ordinary topic.
 * This is what the trunk wires in; README.md describes the parts. Loop thread only. */
#ifndef BROKER_FEATURES_LITE_LITE_H
#define BROKER_FEATURES_LITE_LITE_H

#include "broker/core/broker.h"
#include "broker/core/service.h"
#include "broker/features/lite/state/lite_totals.h"

extern const struct service lite_service;

/* From apply. */
void lite_on_result(struct broker *broker, const struct operation *operation,
                    const struct operation_result *result);
void lite_on_topic_deleted(struct broker *broker, const struct topic *topic);
void lite_on_lost(void *broker, const struct lite_client *client, struct slice name);

enum status process_lite_sync(struct broker *broker, struct request *request);
enum status process_lite_pop(struct broker *broker, struct request *request);
enum status process_lite_settle(struct broker *broker, struct request *request);
enum status process_lite_list(struct broker *broker, struct request *request);

/* Whether a request of RocketMQ's is about an LMQ, and so for process_lmq() instead. */
bool lmq_is_meant(const struct broker *broker, const struct command *command);
enum status process_lmq(struct broker *broker, struct request *request);

#endif
