#include "broker/core/stats/delivered.h"

#include "broker/core/broker.h"
#include "broker/core/stats/meters.h"

struct slice delivered_key(struct slice group, struct slice topic, uint8_t key[DELIVERED_KEY_MAX])
{
    memcpy(key, topic.data, topic.size);
    key[topic.size] = '@';
    memcpy(key + topic.size + 1, group.data, group.size);
    return slice_of(key, topic.size + 1 + group.size);
}

void delivered_count(struct broker *broker, struct slice group, struct slice topic, uint32_t count,
                     uint64_t bytes)
{
    struct slice cluster = name_slice(&broker->settings->cluster);
    rates_add(&broker->rates, count > 0 ? RATE_PULLS_FOUND : RATE_PULLS_MISSED, cluster, 1);
    if (count == 0) {
        return;
    }
    uint8_t key[DELIVERED_KEY_MAX];
    struct slice both = delivered_key(group, topic, key);
    rates_add(&broker->rates, RATE_GROUP_GET_NUMS, both, count);
    rates_add(&broker->rates, RATE_GROUP_GET_SIZE, both, bytes);
    rates_add(&broker->rates, RATE_TOPIC_GET_NUMS, topic, count);
    rates_add(&broker->rates, RATE_BROKER_GET_NUMS, cluster, count);
    if (broker->traffic.meters != NULL) {
        meters_count_delivered(broker->traffic.meters, group, topic, count, bytes);
    }
}

void delivered_count_back(struct broker *broker, struct slice group, struct slice topic)
{
    uint8_t key[DELIVERED_KEY_MAX];
    if (topic.size <= NAME_MAX_SIZE) {
        rates_add(&broker->rates, RATE_GROUP_BACK_NUMS, delivered_key(group, topic, key), 1);
    }
}

double delivered_per_second(const struct broker *broker, struct slice group, struct slice topic)
{
    uint8_t key[DELIVERED_KEY_MAX];
    struct rate_view view;
    bool any =
        rates_find(&broker->rates, RATE_GROUP_GET_NUMS, delivered_key(group, topic, key), &view);
    return any ? view.minute.per_second : 0;
}

uint64_t delivered_total(const struct broker *broker, struct slice group, struct slice topic)
{
    uint8_t key[DELIVERED_KEY_MAX];
    return topic.size > NAME_MAX_SIZE
               ? 0
               : rates_total(&broker->rates, RATE_GROUP_GET_NUMS, delivered_key(group, topic, key));
}

bool delivered_nothing(const struct broker *broker, struct slice group, struct slice topic,
                       uint64_t before)
{
    uint64_t total = delivered_total(broker, group, topic);
    return total == 0 ? broker->rates.by_key.count < RATES_MAX : total == before;
}
