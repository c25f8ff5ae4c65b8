/* What consumer groups are given and give back, under RocketMQ's keys for it. Loop thread only. */
#ifndef BROKER_CORE_STATS_DELIVERED_H
#define BROKER_CORE_STATS_DELIVERED_H

#include "common/base/name.h"

struct broker;

enum { DELIVERED_KEY_MAX = 2 * NAME_MAX_SIZE + 1 };

/* Writes topic@group, the key of a consumer group's rates, and returns those bytes. */
struct slice delivered_key(struct slice group, struct slice topic, uint8_t key[DELIVERED_KEY_MAX]);

/* One answer with so many messages; 0: there were none. */
void delivered_count(struct broker *broker, struct slice group, struct slice topic, uint32_t count,
                     uint64_t bytes);

/* A group could not handle a message of this topic, and sent it back. A topic of no valid length,
 * as a client's property may name one, is not counted. */
void delivered_count_back(struct broker *broker, struct slice group, struct slice topic);

/* How many messages a second a group was given of a topic, in the last minute. */
double delivered_per_second(const struct broker *broker, struct slice group, struct slice topic);

/* The messages of the topic that this replica has given the group. It restarts at 0 after a day
 * without any. */
uint64_t delivered_total(const struct broker *broker, struct slice group, struct slice topic);
/* Is it certain that the group has got none in the last day, or since its total was `before`? */
bool delivered_nothing(const struct broker *broker, struct slice group, struct slice topic,
                       uint64_t before);

#endif
