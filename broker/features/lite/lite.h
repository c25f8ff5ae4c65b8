/* Lite topics and LMQs (light message queues) are very many small queues, for example one per
 * device. They are too many to be topics, which stay in memory. So a message is stored once, in an
 * ordinary topic, and each small queue holds only references to it, in paged rows.
 *
 * This header declares the functions that the trunk calls; README.md describes the parts. Loop
 * thread only. */
#ifndef BROKER_FEATURES_LITE_LITE_H
#define BROKER_FEATURES_LITE_LITE_H

#include "broker/core/broker.h"
#include "broker/core/service.h"
#include "broker/features/lite/state/lite_totals.h"

extern const struct service lite_service;

/* The state machine calls these three hooks while it applies an operation. */
void lite_on_result(struct broker *broker, const struct operation *operation,
                    const struct operation_result *result);
void lite_on_topic_deleted(struct broker *broker, const struct topic *topic);
void lite_on_lost(void *broker, const struct lite_client *client, struct slice name);

enum status process_lite_sync(struct broker *broker, struct request *request);
enum status process_lite_pop(struct broker *broker, struct request *request);
enum status process_lite_settle(struct broker *broker, struct request *request);
enum status process_lite_list(struct broker *broker, struct request *request);

/* Whether a RocketMQ request names an LMQ, and so must go to process_lmq() instead of its usual
 * handler. */
bool lmq_is_meant(const struct broker *broker, const struct command *command);
enum status process_lmq(struct broker *broker, struct request *request);

/* Fills in the add-on's rows: its long polls, and on a leader its replicated state. */
struct bounds;
void lite_bounds(const struct broker *broker, struct bounds *bounds);

#endif
