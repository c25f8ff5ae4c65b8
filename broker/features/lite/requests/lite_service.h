/* Lite topics and LMQs as the broker's frame sees them. Reads and subscriptions are the leader's.
 * Loop thread only. */
#ifndef BROKER_FEATURES_LITE_REQUESTS_LITE_SERVICE_H
#define BROKER_FEATURES_LITE_REQUESTS_LITE_SERVICE_H

#include "broker/core/broker.h"

struct lite_service *lite_service_new(void);
/* After the proposer and the store reads have closed. */
void lite_service_free(struct broker *broker);

/* From apply. */
void lite_on_result(struct broker *broker, const struct operation *operation,
                    const struct operation_result *result);
void lite_on_topic_deleted(struct broker *broker, const struct topic *topic);
void lite_on_lost(void *broker, const struct lite_client *client, struct slice name);
/* This replica has begun or ceased to lead. */
void lite_on_role(struct broker *broker);
void lite_turn(struct broker *broker);
void lite_tick(struct broker *broker);

enum status process_lite_sync(struct broker *broker, struct request *request);
enum status process_lite_pop(struct broker *broker, struct request *request);
enum status process_lite_settle(struct broker *broker, struct request *request);
enum status process_lite_list(struct broker *broker, struct request *request);

/* Whether a request of RocketMQ's is about an LMQ, and so for process_lmq() instead. */
bool lmq_is_meant(const struct broker *broker, const struct command *command);
enum status process_lmq(struct broker *broker, struct request *request);

#endif
