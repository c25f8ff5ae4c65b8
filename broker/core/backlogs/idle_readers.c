/* A pull consumer commits only when a message reaches its application. So its offset stays behind
 * the messages that its filter drops, and a queue that it began at the end has none. While it runs
 * and has fetched everything, such a backlog is still spared, but raises no alarm. */
#include "broker/core/backlogs/backlog_passes.h"
#include "broker/machine/consumers/losses.h"
#include "broker/machine/runs/queue_history.h"
#include "common/base/min_max.h"
#include "common/remoting/body_heartbeat.h"

/* Whether all messages from `offset` on are too new for a consumer to be blamed for them. */
static bool is_current(struct broker *broker, const struct queue *queue, int64_t offset)
{
    struct index_entry next;
    offset = i64_max(offset, queue->offset_first);
    return offset >= queue->offset_next ||
           (machine_queue_peek(broker->machine, queue, offset, &next) == STATUS_OK &&
            next.position / SEGMENT_SIZE + 1 >= machine_segment_newest(broker->machine) &&
            next.store_time_ms + broker->settings->finding_delay_ms > broker_now_ms(broker));
}

bool reader_is_idle(struct broker *broker, const struct topic_reader *reader)
{
    const struct work_owner *owner = &reader->owner;
    const struct client_group *members =
        channels_group(&broker->channels, MEMBER_CONSUMER, owner->group);
    if (owner->kind != WORK_MESSAGES || members == NULL ||
        members->consume_type != CONSUME_ACTIVELY || topic_reader_pops(broker->machine, reader)) {
        return false;
    }
    const struct subscription *subscription = client_group_subscription(members, owner->topic);
    const struct message_filter *filter = subscription == NULL ? NULL : subscription->filter;
    bool filters = filter != NULL && (filter->sql != NULL || !filter->tags.all);
    bool idle = false;
    for (uint32_t i = 0; i < reader->topic->queue_count; i++) {
        const struct queue *queue = &reader->topic->queues[i];
        int64_t offset = 0;
        bool stored =
            machine_offset_find(broker->machine, owner->group, owner->topic, queue->id, &offset);
        if (is_current(broker, queue, offset)) {
            continue;
        }
        if ((stored && !filters) ||
            !is_current(broker, queue,
                        traffic_pull_offset(&broker->traffic, owner->group, queue))) {
            return false;
        }
        idle = true;
    }
    return idle;
}

bool loss_dismiss_if_idle(struct broker *broker, const struct loss *loss)
{
    const struct backlog *backlog = backlog_find(broker, &loss->owner);
    // A record that has grown, or one of another rule, may hold a real loss from earlier.
    bool idle =
        backlog != NULL && backlog->idle && loss->began_ms >= broker->backlogs->main.done->known_ms;
    for (enum loss_rule rule = LOSS_BY_AGE; idle && rule <= LOSS_RULE_LAST; rule++) {
        idle = rule == loss->eviction.rule ||
               machine_loss_find(broker->machine, &loss->owner, rule) == NULL;
    }
    struct buf *entry;
    if (!idle || !broker_leads(broker) || broker->stopping ||
        proposer_begin(&broker->proposer, 64 + WORK_KEY_MAX, &entry) != STATUS_OK) {
        return false;
    }
    entry_put_loss_dismiss(
        entry, &(struct operation_loss_dismiss){loss->owner.group, loss->owner.topic, loss->index});
    proposer_add(&broker->proposer, &(struct waiter){0});
    return true;
}
