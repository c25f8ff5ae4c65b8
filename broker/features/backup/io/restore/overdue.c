#include "broker/features/backup/io/restore/overdue.h"

#include "broker/core/config/live_settings.h"
#include "broker/core/metadata/retention.h"
#include "broker/machine/runs/queue_history.h"
#include "broker/machine/segments/imports.h"
#include "common/remoting/attributes/reserve_time.h"

/* Sets *due if the queue's oldest message is past its retention. With `by_segment`, a message
 * expires only when its whole log segment does. */
static enum status queue_is_overdue(struct machine *machine, const struct queue *queue,
                                    uint64_t cutoff_ms, bool by_segment, bool *due)
{
    struct index_entry entry;
    struct machine_segment segment;
    if (queue->offset_first == queue->offset_next) {
        return STATUS_OK;
    }
    enum status status = machine_queue_peek(machine, queue, queue->offset_first, &entry);
    if (status != STATUS_OK) {
        return status;
    }
    uint64_t number = entry.position / SEGMENT_SIZE;
    if (by_segment && machine_segment_find(machine, number, &segment)) {
        *due = segment.last_ms <= cutoff_ms &&
               number + RETENTION_SEGMENTS_MIN <= machine_segment_newest(machine);
    } else {
        *due = topic_logged_ms(machine, queue->topic, &entry) <= cutoff_ms;
    }
    return STATUS_OK;
}

static enum status add_topic(struct machine *machine, const struct live_settings *live,
                             uint64_t now_ms, const struct topic *topic, struct overdue *overdue)
{
    uint64_t own_ms = reserve_time_of(buf_slice(&topic->attributes));
    bool own = own_ms != RESERVE_DEFAULT;
    uint64_t kept_ms = own ? own_ms : live_retention_ms(live);
    enum status status = STATUS_OK;
    bool due = false;
    if (own_ms == RESERVE_UNLIMITED || kept_ms == 0 || kept_ms > now_ms) {
        return STATUS_OK;
    }
    for (uint32_t i = 0; i < topic->queue_count && status == STATUS_OK && !due; i++) {
        status = queue_is_overdue(machine, &topic->queues[i], now_ms - kept_ms,
                                  !own && !topic_has_history(topic), &due);
    }
    struct overdue_topics *topics =
        own || live_is_set(live, LIVE_RESERVED_MS) ? &overdue->by_state : &overdue->by_node;
    if (due && topics->count++ == 0) {
        buf_put_slice(&topics->example, topic->node.key);
    }
    return status;
}

enum status overdue_find(struct machine *machine, const struct settings *settings, uint64_t now_ms,
                         struct overdue *overdue)
{
    struct live_settings live = {.node = settings};
    enum status status = STATUS_OK;
    (void)live_settings_read(&live, machine, NULL);
    MAP_FOREACH(node, machine_topics(machine))
    {
        if (status == STATUS_OK && topic_has_item(node->key)) {
            status =
                add_topic(machine, &live, now_ms, CONTAINER_OF(node, struct topic, node), overdue);
        }
    }
    return status;
}

void overdue_close(struct overdue *overdue)
{
    buf_close(&overdue->by_node.example);
    buf_close(&overdue->by_state.example);
}
