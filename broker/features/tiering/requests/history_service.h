/* The leader's work on history (broker/machine/runs/queue_history.h): it packs the messages
 * that must outlast the log, discards those that are due, and rewrites and deletes packs. All of it
 * is soft state; a new leader starts from what the log records. Loop thread only. */
#ifndef BROKER_FEATURES_TIERING_REQUESTS_HISTORY_SERVICE_H
#define BROKER_FEATURES_TIERING_REQUESTS_HISTORY_SERVICE_H

#include "broker/core/channel/request.h"
#include "broker/features/tiering/state/packs.h"
#include "broker/features/tiering/tiering.h"

struct broker;
struct history_service;

/* Returns how long a topic keeps its messages, in ms; 0: without limit. */
uint64_t topic_retention_ms(const struct broker *broker, const struct topic *topic);

typedef void purged_cb(struct broker *broker, void *context, enum status status);
/* Discards the topic's visible messages that were stored before the log time before_ms. Copies the
 * name. Calls done() once, possibly before it returns. */
void history_purge(struct broker *broker, struct slice topic, uint64_t before_ms, purged_cb *done,
                   void *context);

#endif
