#include "broker/mirror/pending/timers.h"
#include "common/remoting/properties.h"

#include <stdlib.h>

struct timer {
    struct map_node node;
    struct waiting_id identity;
    struct message_digest name; /* By which a cancellation means it, and any other with its key. */
    uint64_t key;
    int64_t offset; /* Of its newest copy. */
    int64_t out_ms;
    int32_t queue_id;
    bool carried; /* Otherwise it is over, and stays so that a copy does not bring it back. */
    char topic[];
};

void timers_close(struct timers *timers)
{
    MAP_FOREACH(node, &timers->waiting)
    {
        map_remove(&timers->waiting, node);
        free(CONTAINER_OF(node, struct timer, node));
    }
    map_close(&timers->waiting);
    *timers = (struct timers){0};
}

static struct timer *find(const struct timers *timers, struct waiting_id identity)
{
    struct map_node *node = map_find(&timers->waiting, slice_of(&identity, sizeof identity));
    return node == NULL ? NULL : CONTAINER_OF(node, struct timer, node);
}

static struct waiting_id cancellation_id(struct message_digest name, int64_t out_ms)
{
    return (struct waiting_id){name, out_ms, -1};
}

static void withdraw(struct timer *timer, struct outlet *outlet)
{
    if (timer->carried) {
        carrier_withdraw(&outlet->carrier, timer->key);
        timer->carried = false;
    }
}

void timers_visit(struct timers *timers, struct outlet *outlet, const struct message *message)
{
    int64_t out_ms;
    const struct slice topic = property_text(message, PROPERTY_REAL_TOPIC);
    struct slice recalled = property_text(message, "TIMER_DEL_UNIQKEY");
    const struct copy_queue *queue = destination_of(outlet, message);
    if (!property_number(message, PROPERTY_TIMER_OUT_MS, &out_ms) || topic.size > NAME_MAX_SIZE) {
        return;
    }
    struct slice key = recalled;
    if (slice_equals(text_split(&key, '+'), topic) && key.size > 0) {
        recalled = key;
    }
    struct message_digest name = name_digest_of(
        topic, recalled.size > 0 ? recalled : property_text(message, PROPERTY_UNIQUE_KEY));
    struct waiting_id identity =
        recalled.size > 0 ? cancellation_id(name, out_ms) : waiting_id_of(*message, topic, out_ms);
    struct timer *timer = find(timers, identity);
    if (timer == NULL && wheel_has_fired(&timers->wheel, message->queue_offset, out_ms)) {
        return;
    }
    if (timer == NULL && timers->waiting.count == WAITING_MAX) {
        outlet->overflow = "timers";
        return;
    }
    if (timer == NULL) {
        timer = mem_zalloc(sizeof *timer + topic.size + 1);
        timer->identity = identity;
        timer->name = name;
        memcpy(timer->topic, topic.data, topic.size);
        timer->key = (uint64_t)message->physical_offset;
        timer->out_ms = out_ms;
        timer->carried = recalled.size == 0 && queue != NULL &&
                         find(timers, cancellation_id(name, out_ms)) == NULL;
        map_put(&timers->waiting, &timer->node, slice_of(&timer->identity, sizeof identity));
        if (queue != NULL && timer->carried) {
            // Apache rounds the time down, and fires when that step has passed.
            const struct mirror_record record = {.kind = MIRROR_DELAY,
                                                 .key = timer->key,
                                                 .time_ms =
                                                     (uint64_t)(out_ms + timers->precision_ms)};
            timer->queue_id = queue->reader.queue_id;
            outlet_carry(outlet, record, *message, topic, timer->queue_id);
        }
    }
    timers->cancelled |= recalled.size > 0;
    timer->offset = message->queue_offset;
}

void timers_sweep(struct timers *timers, struct outlet *outlet)
{
    MAP_FOREACH(node, &timers->waiting)
    {
        struct timer *timer = CONTAINER_OF(node, struct timer, node);
        if (timers->cancelled &&
            find(timers, cancellation_id(timer->name, timer->out_ms)) != NULL) {
            withdraw(timer, outlet);
        }
        if (wheel_has_fired(&timers->wheel, timer->offset, timer->out_ms)) {
            withdraw(timer, outlet);
            map_remove(&timers->waiting, node);
            free(timer);
        }
    }
    timers->cancelled = false;
}

void timers_doubt(const struct timers *timers, const struct outlet *outlet, int64_t until_ms)
{
    MAP_FOREACH(node, &timers->waiting)
    {
        const struct timer *timer = CONTAINER_OF(node, struct timer, node);
        struct copy_queue *queue =
            timer->carried && timer->out_ms <= until_ms
                ? copier_find(outlet->copier, slice_text(timer->topic), timer->queue_id)
                : NULL;
        if (queue != NULL && (queue->doubt_ms == 0 || timer->out_ms < queue->doubt_ms)) {
            queue->doubt_ms = timer->out_ms > 0 ? timer->out_ms : 1;
        }
    }
}

void timers_found(struct timers *timers, struct outlet *outlet, const struct message *message)
{
    int64_t out_ms;
    if (property_number(message, PROPERTY_TIMER_OUT_MS, &out_ms)) {
        struct timer *timer = find(timers, waiting_id_of(*message, message->topic, out_ms));
        if (timer != NULL) {
            withdraw(timer, outlet);
        }
    }
}
