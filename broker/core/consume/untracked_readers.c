#include "broker/core/consume/untracked_readers.h"

#include "broker/core/broker.h"
#include "broker/core/consume/consume_service.h"
#include "common/remoting/body_heartbeat.h"
#include "common/remoting/names.h"

enum {
    LOOK_PERIOD_MS = 500,
    /* The most queues and pulls that one check examines. Beyond that, the consumers count as not
     * finished. */
    STEPS_MAX = 1024 * 1024,
};

static bool has_read(const struct broker *broker, const struct client_group *group,
                     const struct topic *topic, size_t *steps)
{
    size_t readers = group->message_model == MODEL_BROADCASTING ? group->member_count : 1;
    for (uint32_t id = 0; id < topic->queue_count; id++) {
        const struct queue *queue = &topic->queues[id];
        if (++*steps > STEPS_MAX ||
            (queue->offset_first < queue->offset_next &&
             pulls_parked_at_end(&broker->consume->pulls, &group->name, queue, steps) < readers)) {
            return false;
        }
    }
    return true;
}

static bool is_behind(const struct broker *broker, const struct client_group *group,
                      const struct topic *topic, size_t *steps)
{
    return topic != NULL &&
           machine_offset_count(broker->machine, name_slice(&group->name), topic) == 0 &&
           !has_read(broker, group, topic, steps);
}

static bool is_behind_anywhere(const struct broker *broker, const struct client_group *group,
                               size_t *steps)
{
    MAP_FOREACH(node, &group->subscriptions)
    {
        if (is_behind(broker, group, machine_topic_find(broker->machine, node->key), steps)) {
            return true;
        }
    }
    return false;
}

bool untracked_readers_finished(const struct broker *broker, const struct topic *topic,
                                uint64_t grace_ms)
{
    size_t steps = 0;
    if (clock_monotonic_ms(broker->ports->clock) < broker->led_since_ms + grace_ms) {
        return false;
    }
    MAP_FOREACH(node, &broker->channels.consumers)
    {
        const struct client_group *group = CONTAINER_OF(node, struct client_group, node);
        if (group_is_system(name_slice(&group->name))) {
            continue;
        }
        if (topic == NULL ? is_behind_anywhere(broker, group, &steps)
                          : client_group_subscription(group, name_slice(&topic->name)) != NULL &&
                                is_behind(broker, group, topic, &steps)) {
            return false;
        }
    }
    return true;
}

static uint64_t retirement_grace_ms(const struct broker *broker)
{
    uint64_t grace_ms = 0;
    for (size_t i = 0; broker->topology != NULL && i < broker->topology->operation_count; i++) {
        const struct topology_operation *operation = &broker->topology->operations[i];
        if (operation->kind == KIND_RETIRE_GROUP && operation->subject == broker->group->number) {
            grace_ms = operation->grace_ms;
        }
    }
    return grace_ms;
}

void untracked_readers_tick(struct broker *broker)
{
    uint64_t now_ms = clock_monotonic_ms(broker->ports->clock);
    if (broker->group_state != GROUP_DRAINING || !broker_leads(broker)) {
        broker->readers_finished = false;
    } else if (now_ms >= broker->consume->readers_look_ms) {
        broker->consume->readers_look_ms = now_ms + LOOK_PERIOD_MS;
        broker->readers_finished =
            untracked_readers_finished(broker, NULL, retirement_grace_ms(broker));
    }
}
