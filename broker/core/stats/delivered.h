/* What consumer groups are given and give back, under RocketMQ's keys for it. Loop thread only. */
#ifndef BROKER_CORE_STATS_DELIVERED_H
#define BROKER_CORE_STATS_DELIVERED_H

#include "common/base/slice.h"

struct broker;

/* One answer with so many messages; 0: there were none. */
void delivered_count(struct broker *broker, struct slice group, struct slice topic, uint32_t count,
                     uint64_t bytes);

/* A group could not handle a message of this topic, and sent it back. A topic of no valid length,
 * as a client's property may name one, is not counted. */
void delivered_count_back(struct broker *broker, struct slice group, struct slice topic);

/* How many messages a second a group was given of a topic, in the last minute. */
double delivered_per_second(const struct broker *broker, struct slice group, struct slice topic);

/* How many it was given in the last minute, and how many it sent back. */
void delivered_last_minute(const struct broker *broker, struct slice group, struct slice topic,
                           uint64_t *given, uint64_t *failed);

/* The messages of the topic that this replica has given the group. It restarts at 0 after a day
 * without any. */
uint64_t delivered_total(const struct broker *broker, struct slice group, struct slice topic);
/* Is it certain that the group has got none in the last day, or since its total was `before`? */
bool delivered_nothing(const struct broker *broker, struct slice group, struct slice topic,
                       uint64_t before);

/* Does the group run, and consume other topics now? What it left there is not waited for. */
bool delivered_topic_left(const struct broker *broker, struct slice group, struct slice topic);

#endif
