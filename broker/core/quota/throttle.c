#include "broker/core/quota/throttle.h"

#include "broker/core/broker.h"
#include "broker/core/channel/command_copy.h"
#include "common/base/min_max.h"

#include <stdlib.h>

enum {
    TURN_BYTES_MAX = 1024 * 1024,
    /* Requests are released this often. One by one, each would make a log entry of its own, for
     * whose syncs the neighbours wait too. */
    GRAIN_MS = 25,
};

struct lane_key {
    uint64_t channel_id;
    /* Two topics with the same hash merely have their held sends ordered together. */
    uint64_t topic_hash;
};

struct lane {
    struct map_node node;
    struct lane_key key;
    size_t count;
    uint64_t last_due_ms;
};

struct held {
    struct heap_node timer;
    struct reply_to to;
    struct holder *holder;
    size_t size;
    struct lane *lane;       /* NULL unless the request is a send. */
    struct command *command; /* A copy of the request; NULL for a delayed rejection. */
    uint64_t since_ms;
    enum status status;
    char remark[];
};

static struct lane_key lane_key(const struct request *request, struct slice topic)
{
    return (struct lane_key){request->to.channel_id, map_hash(topic)};
}

static struct lane *lane_find(const struct throttle *throttle, struct lane_key key)
{
    struct map_node *node = map_find(&throttle->lanes, slice_of(&key, sizeof key));
    return node == NULL ? NULL : CONTAINER_OF(node, struct lane, node);
}

bool throttle_is_behind(const struct throttle *throttle, const struct request *request,
                        struct slice topic)
{
    return throttle->lanes.count > 0 && lane_find(throttle, lane_key(request, topic)) != NULL;
}

static struct lane *lane_enter(struct throttle *throttle, struct lane_key key, uint64_t due_ms)
{
    struct lane *lane = lane_find(throttle, key);
    if (lane == NULL) {
        lane = mem_zalloc(sizeof *lane);
        lane->key = key;
        map_put(&throttle->lanes, &lane->node, slice_of(&lane->key, sizeof lane->key));
    }
    lane->count++;
    lane->last_due_ms = u64_max(due_ms, lane->last_due_ms);
    return lane;
}

/* Allocates a record that counts against the client's share of memory, together with `bytes` more
 * for the request. Returns NULL if that exceeds the share. */
static struct held *held_new(struct broker *broker, struct throttle *throttle,
                             const struct request *request, const char *remark, size_t bytes)
{
    struct holder *holder = channel_holder(&broker->channels, request->channel);
    size_t remark_size = strlen(remark) + 1;
    size_t size = sizeof(struct held) + remark_size + bytes;
    // Held requests may use only three quarters of the memory. The rest is for delayed rejections,
    // which would otherwise have to be sent at once.
    size_t limit = bytes > 0 ? THROTTLE_BYTES_MAX / 4 * 3 : THROTTLE_BYTES_MAX;
    if (!holder_may_take(holder, SHARE_THROTTLED_BYTES, throttle->size + size, limit)) {
        return NULL;
    }
    struct held *held = mem_zalloc(sizeof *held + remark_size);
    memcpy(held->remark, remark, remark_size);
    held->to = request->to;
    held->holder = holder;
    held->size = size;
    holder_take(holder, SHARE_THROTTLED_BYTES, size);
    throttle->size += size;
    return held;
}

bool throttle_hold(struct broker *broker, struct throttle *throttle, const struct request *request,
                   struct slice topic, uint64_t due_ms)
{
    struct held *held =
        held_new(broker, throttle, request, "", command_copy_size(request->command));
    if (held == NULL) {
        return false;
    }
    held->command = command_copy(request->command);
    held->since_ms =
        request->was_held ? request->held_since_ms : clock_monotonic_ms(broker->ports->clock);
    if (topic.size > 0) {
        held->lane = lane_enter(throttle, lane_key(request, topic), due_ms);
        due_ms = held->lane->last_due_ms;
    }
    heap_put(&throttle->due, &held->timer, due_ms, throttle->sequence++);
    return true;
}

enum status throttle_reject(struct broker *broker, struct throttle *throttle,
                            const struct request *request, enum status status, uint64_t due_ms)
{
    struct held *held =
        request->to.oneway ? NULL : held_new(broker, throttle, request, request->remark, 0);
    if (held == NULL) {
        return status;
    }
    held->status = status;
    heap_put(&throttle->due, &held->timer, due_ms, throttle->sequence++);
    return STATUS_PENDING;
}

static void release(struct broker *broker, struct throttle *throttle, struct held *held)
{
    heap_remove(&throttle->due, &held->timer);
    throttle->size -= held->size;
    holder_return(held->holder, SHARE_THROTTLED_BYTES, held->size);
    if (held->lane != NULL && --held->lane->count == 0) {
        map_remove(&throttle->lanes, &held->lane->node);
        free(held->lane);
    }
    if (held->command == NULL) {
        broker_reply_status(broker, &held->to, held->status, held->remark);
    } else if (broker->stopping) {
        broker_reply_status(broker, &held->to, STATUS_SHUTTING_DOWN, NULL);
        free(held->command);
    } else {
        broker->redispatch->held(broker, &held->to, held->command, held->since_ms);
    }
    free(held);
}

void throttle_turn(struct broker *broker, struct throttle *throttle)
{
    struct heap_node *first = heap_first(&throttle->due);
    if (first == NULL) {
        return;
    }
    uint64_t until = broker_leads(broker) ? clock_monotonic_ms(broker->ports->clock) : UINT64_MAX;
    until -= until % GRAIN_MS;
    for (size_t bytes = 0; first != NULL && first->due <= until;
         first = heap_first(&throttle->due)) {
        struct held *held = CONTAINER_OF(first, struct held, timer);
        if (bytes >= TURN_BYTES_MAX) {
            broker->ports->turn_again(broker->ports->context);
            return;
        }
        bytes += held->size;
        release(broker, throttle, held);
    }
}

void throttle_close(struct broker *broker, struct throttle *throttle)
{
    ASSERT(broker->stopping);
    for (struct heap_node *first; (first = heap_first(&throttle->due)) != NULL;) {
        release(broker, throttle, CONTAINER_OF(first, struct held, timer));
    }
    ASSERT(throttle->size == 0 && throttle->lanes.count == 0);
    heap_close(&throttle->due);
    map_close(&throttle->lanes);
}
