#include "broker/core/consume/stale_offsets.h"

#include "broker/core/broker.h"
#include "broker/core/consume/consume_service.h"
#include "common/remoting/body_heartbeat.h"

#include <stdlib.h>

enum {
    MARKS_MAX = 16384, /* Beyond that the oldest is forgotten. */
    /* After the topic's return. A consumer that was running has pulled again by then. */
    MARK_LIFETIME_MS = 10 * 60 * 1000,
};

#define TOPIC_ABSENT UINT64_MAX

struct mark_key {
    uint64_t group;
    uint64_t topic;
};

struct mark {
    struct map_node node;
    struct mark_key key;
    uint64_t until_ms; /* Monotonic, or TOPIC_ABSENT. */
};

static struct mark *find(const struct stale_offsets *stale, struct mark_key key)
{
    struct map_node *node = map_find(&stale->marks, slice_of(&key, sizeof key));
    return node == NULL ? NULL : CONTAINER_OF(node, struct mark, node);
}

static void forget(struct stale_offsets *stale, struct map_node *node)
{
    map_remove(&stale->marks, node);
    free(CONTAINER_OF(node, struct mark, node));
}

void stale_offsets_close(struct stale_offsets *stale)
{
    while (stale->marks.count > 0) {
        forget(stale, map_first(&stale->marks));
    }
    map_close(&stale->marks);
}

void stale_offsets_note(struct broker *broker, struct slice group, struct slice topic)
{
    struct stale_offsets *stale = &broker->consume->stale_offsets;
    const struct mark_key key = {map_hash(group), map_hash(topic)};
    struct mark *mark = find(stale, key);
    if (mark == NULL) {
        if (stale->marks.count == MARKS_MAX) {
            forget(stale, map_first(&stale->marks));
        }
        mark = mem_zalloc(sizeof *mark);
        mark->key = key;
        map_put(&stale->marks, &mark->node, slice_of(&mark->key, sizeof key));
    }
    mark->until_ms = TOPIC_ABSENT;
}

/* A follower holds no pulls, so it knows a pull consumer only by its group's offsets. */
static void note_consumers(struct broker *broker, const struct topic *topic)
{
    struct slice name = name_slice(&topic->name);
    MAP_FOREACH(node, &broker->channels.consumers)
    {
        const struct client_group *members = CONTAINER_OF(node, struct client_group, node);
        struct slice group = name_slice(&members->name);
        if ((members->consume_type == CONSUME_PASSIVELY &&
             client_group_subscription(members, name) != NULL) ||
            machine_offset_count(broker->machine, group, topic) > 0) {
            stale_offsets_note(broker, group, name);
        }
    }
}

void stale_offsets_on_topic_changed(struct broker *broker, const struct topic *topic, bool deleted)
{
    if (deleted) {
        note_consumers(broker, topic);
        return;
    }
    uint64_t hash = map_hash(name_slice(&topic->name));
    uint64_t now_ms = clock_monotonic_ms(broker->ports->clock);
    MAP_FOREACH(node, &broker->consume->stale_offsets.marks)
    {
        struct mark *mark = CONTAINER_OF(node, struct mark, node);
        if (mark->key.topic == hash && mark->until_ms == TOPIC_ABSENT) {
            mark->until_ms = now_ms + MARK_LIFETIME_MS;
        } else if (mark->until_ms <= now_ms) {
            forget(&broker->consume->stale_offsets, node);
        }
    }
}

bool stale_offsets_suspected(const struct broker *broker, struct slice group, struct slice topic,
                             int32_t queue_id)
{
    const struct stale_offsets *stale = &broker->consume->stale_offsets;
    int64_t offset;
    if (stale->marks.count == 0) {
        return false;
    }
    const struct mark *mark = find(stale, (struct mark_key){map_hash(group), map_hash(topic)});
    return mark != NULL && clock_monotonic_ms(broker->ports->clock) < mark->until_ms &&
           !machine_offset_find(broker->machine, group, topic, queue_id, &offset);
}
