#include "broker/core/metadata/queue_drains.h"

#include "broker/core/broker.h"
#include "broker/core/metadata/metadata_service.h"
#include "broker/core/metadata/route_changes.h"
#include "broker/machine/metadata/remains.h"
#include "common/base/min_max.h"
#include "common/remoting/names.h"

#include <stdlib.h>

enum {
    SCAN_PERIOD_MS = 1000,
    /* How long sends to a removed queue are redirected. Clients refresh their routes every 30
     * seconds. */
    STALE_ROUTE_MS = 120 * 1000,
    DRAINS_PER_TICK = 64,
    NOT_SCANNED = -1,
};

/* A topic that has changed recently, or whose removed queues are still readable. */
struct drain {
    struct map_node node; /* Keyed by topic name, in round-robin order. */
    struct name topic;
    int32_t routed;   /* The number of read queues to list in the route, or NOT_SCANNED. */
    uint64_t scan_ms; /* Monotonic time of the next scan. redirect_until_ms is monotonic too. */
    uint64_t redirect_until_ms;
};

struct queue_drains {
    struct map drains;
    bool scanning; /* `scan` is open, for the first topic in `drains`. */
    struct remains_scan scan;
};

struct queue_drains *queue_drains_new(void)
{
    return mem_zalloc(sizeof(struct queue_drains));
}

static struct drain *find(const struct queue_drains *drains, const struct name *topic)
{
    struct map_node *node = map_find(&drains->drains, name_slice(topic));
    return node == NULL ? NULL : CONTAINER_OF(node, struct drain, node);
}

static void unlink_drain(struct queue_drains *drains, struct drain *drain)
{
    if (drains->scanning && map_first(&drains->drains) == &drain->node) {
        remains_scan_close(&drains->scan);
        drains->scanning = false;
    }
    map_remove(&drains->drains, &drain->node);
}

static void drop(struct queue_drains *drains, struct drain *drain)
{
    unlink_drain(drains, drain);
    free(drain);
}

void queue_drains_free(struct queue_drains *drains)
{
    if (drains == NULL) {
        return;
    }
    for (struct map_node *node; (node = map_first(&drains->drains)) != NULL;) {
        drop(drains, CONTAINER_OF(node, struct drain, node));
    }
    map_close(&drains->drains);
    free(drains);
}

/* Starts to track the topic, or starts over and discards the result of any earlier scan. */
static struct drain *begin(struct queue_drains *drains, const struct topic *topic)
{
    struct drain *drain = find(drains, &topic->name);
    if (drain == NULL) {
        drain = mem_zalloc(sizeof *drain);
        drain->topic = topic->name;
    } else {
        unlink_drain(drains, drain);
    }
    drain->routed = NOT_SCANNED;
    drain->scan_ms = 0;
    map_put(&drains->drains, &drain->node, name_slice(&drain->topic));
    return drain;
}

/* A new topic is tracked too, because it may inherit half messages for queues that it does not
 * have. */
void queue_drains_on_topic_changed(struct broker *broker, const struct topic *topic, bool deleted)
{
    struct drain *drain = begin(broker->metadata->queue_drains, topic);
    if (deleted) {
        drop(broker->metadata->queue_drains, drain);
    } else if (topic->queue_count > (uint32_t)topic->read_queue_count) {
        drain->redirect_until_ms = clock_monotonic_ms(broker->ports->clock) + STALE_ROUTE_MS;
    }
}

void queue_drains_on_leading(struct broker *broker)
{
    MAP_FOREACH(node, machine_topics(broker->machine))
    {
        const struct topic *topic = CONTAINER_OF(node, struct topic, node);
        if (topic_readable_count(topic) > topic->read_queue_count) {
            begin(broker->metadata->queue_drains, topic);
        }
    }
}

int32_t queue_drains_routed(const struct broker *broker, const struct topic *topic)
{
    int32_t readable = topic_readable_count(topic);
    const struct drain *drain = readable > topic->read_queue_count
                                    ? find(broker->metadata->queue_drains, &topic->name)
                                    : NULL;
    bool scanned = drain != NULL && drain->routed != NOT_SCANNED;
    return scanned && drain->routed < readable ? drain->routed : readable;
}

int32_t queue_drains_redirect(const struct broker *broker, const struct topic *topic,
                              int32_t queue_id)
{
    bool removed = queue_id >= topic->read_queue_count && queue_id >= topic->write_queue_count &&
                   (uint32_t)queue_id < topic->queue_count;
    if (!removed || topic->write_queue_count == 0 || topic->order) {
        return queue_id;
    }
    const struct drain *drain = find(broker->metadata->queue_drains, &topic->name);
    return drain != NULL && clock_monotonic_ms(broker->ports->clock) < drain->redirect_until_ms
               ? queue_id % topic->write_queue_count
               : queue_id;
}

const struct name *untracked_consumers(const struct broker *broker, const struct topic *topic)
{
    MAP_FOREACH(node, &broker->channels.consumers)
    {
        const struct client_group *group = CONTAINER_OF(node, struct client_group, node);
        struct slice name = name_slice(&group->name);
        if (client_group_subscription(group, name_slice(&topic->name)) != NULL &&
            !group_is_system(name) && machine_offset_count(broker->machine, name, topic) == 0) {
            return &group->name;
        }
    }
    return NULL;
}

static void route(struct broker *broker, struct drain *drain, const struct topic *topic,
                  int32_t count)
{
    ASSERT(count >= topic->read_queue_count);
    // Before the first scan, a registration may have listed any queue that was readable at the
    // time, so compare with the count of all queues.
    bool differs = drain->routed == NOT_SCANNED ? topic->queue_count > (uint32_t)count
                                                : drain->routed != count;
    drain->routed = count;
    if (differs) {
        route_changes_note(broker, &topic->name, ROUTE_CHANGE_UNLOGGED);
    }
}

/* Takes one step of the scan that finds which removed queues consumers still need. Returns false if
 * further steps are needed. */
static bool scan(struct broker *broker, struct drain *drain, const struct topic *topic)
{
    struct queue_drains *drains = broker->metadata->queue_drains;
    if (!drains->scanning) {
        remains_scan_init(&drains->scan, name_slice(&topic->name), topic->read_queue_count);
        drains->scanning = true;
    }
    if (machine_remains_step(broker->machine, &drains->scan, REMAINS_STEP) != STATUS_OK) {
        return false;
    }
    int32_t readable = topic_readable_count(topic);
    int32_t needed = drains->scan.found.queue_end;
    if (needed > readable || (needed < readable && untracked_consumers(broker, topic) != NULL)) {
        needed = readable;
    }
    route(broker, drain, topic, i32_max(needed, topic->read_queue_count));
    drain->scan_ms = clock_monotonic_ms(broker->ports->clock) + SCAN_PERIOD_MS;
    return true;
}

/* Visits the draining topics in round-robin order. A tick takes at most one step of a scan. */
void queue_drains_tick(struct broker *broker)
{
    struct queue_drains *drains = broker->metadata->queue_drains;
    uint64_t now_ms = clock_monotonic_ms(broker->ports->clock);
    size_t turns = drains->drains.count < DRAINS_PER_TICK ? drains->drains.count : DRAINS_PER_TICK;
    for (bool scanned = false; turns > 0 && !scanned; turns--) {
        struct drain *drain = CONTAINER_OF(map_first(&drains->drains), struct drain, node);
        const struct topic *topic = machine_topic_find(broker->machine, name_slice(&drain->topic));
        bool draining = topic != NULL && topic_readable_count(topic) > topic->read_queue_count;
        scanned = draining && broker_leads(broker) && now_ms >= drain->scan_ms;
        broker->tick_stepped |= scanned;
        if (scanned && !scan(broker, drain, topic)) {
            return;
        }
        if (topic != NULL && !draining) {
            route(broker, drain, topic, topic->read_queue_count);
        }
        unlink_drain(drains, drain);
        if (draining || now_ms < drain->redirect_until_ms) {
            map_put(&drains->drains, &drain->node, name_slice(&drain->topic));
        } else {
            free(drain);
        }
    }
}
