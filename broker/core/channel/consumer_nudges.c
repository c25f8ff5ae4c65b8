#include "broker/core/channel/consumer_nudges.h"

#include "broker/core/broker.h"

enum { NUDGES_PER_SECOND_MAX = 1000 };

void consumer_nudges_begin(struct broker *broker, uint64_t delay_ms)
{
    broker->nudge_until_ms = clock_monotonic_ms(broker->ports->clock) + delay_ms + NUDGE_SPAN_MS;
}

void consumer_nudges_tick(struct broker *broker)
{
    // An election counts only behind a load balancer. Other consumers would reach the same node.
    bool balanced = broker->group->stable_host.port != 0;
    uint64_t now = clock_monotonic_ms(broker->ports->clock);
    bool elected = balanced && broker_leads(broker) && now - broker->led_since_ms < NUDGE_SPAN_MS;
    bool moved = now < broker->nudge_until_ms && broker->nudge_until_ms - now <= NUDGE_SPAN_MS;
    if (!elected && !moved) {
        return;
    }
    uint64_t period_ms =
        NUDGE_PERIOD_MS + broker->channels.membership_count * 1000 / NUDGES_PER_SECOND_MAX;
    MAP_FOREACH(node, &broker->channels.consumers)
    {
        struct client_group *group = CONTAINER_OF(node, struct client_group, node);
        if (now - group->told_ms >= period_ms) {
            consumer_notices_subscriptions(broker, group);
        }
    }
}
