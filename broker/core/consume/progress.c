#include "broker/core/consume/progress.h"

#include "broker/core/broker.h"
#include "broker/core/consume/consume_service.h"
#include "broker/core/positions/positions.h"
#include "broker/core/replication/relay.h"
#include "broker/machine/consumers/soft_offsets.h"
#include "broker/machine/state/feature.h"
#include "common/remoting/codes.h"
#include "common/remoting/extension.h"

enum { QUEUES_PER_TICK_MAX = 16384, ROW_COST = 4 /* In queues. */, OPERATION_SIZE_ABOUT = 256 };

static bool hands_over(const struct broker *broker)
{
    return clock_monotonic_ms(broker->ports->clock) < broker->consume->progress.hard_until_ms;
}

bool progress_keep(struct broker *broker, const struct offset_commit *commit)
{
    // In a watched topic, followers judge consumers by the logged offset.
    if (!broker_drives(broker) || machine_feature_level(broker->machine) < FEATURE_LEVEL_6 ||
        hands_over(broker) || !machine_offset_advances(broker->machine, commit) ||
        position_watch_id(broker, commit->topic) != 0) {
        return false;
    }
    soft_offset_raise(broker->machine, commit);
    return true;
}

bool progress_pass_on(struct broker *broker, struct channel *channel,
                      const struct offset_commit *commit, const char *kind)
{
    if (broker_leads(broker) || channel->via != NULL || relay_congested(broker->relay) ||
        machine_feature_level(broker->machine) < FEATURE_LEVEL_6) {
        return false;
    }
    struct command note;
    struct buf numbers = {0};
    buf_reserve(&numbers, OPERATION_SIZE_ABOUT); // The fields borrow from it.
    command_init_request(&note, REQUEST_UPDATE_CONSUMER_OFFSET, 0);
    note.flag = COMMAND_FLAG_ONEWAY;
    note.serialize_type = SERIALIZE_BINARY;
    command_add(&note, "consumerGroup", commit->group);
    command_add(&note, "topic", commit->topic);
    command_add_i64(&note, "queueId", commit->queue_id, &numbers);
    command_add_i64(&note, "commitOffset", commit->offset, &numbers);
    command_add(&note, FIELD_PASSED_ON, slice_text(kind));
    const struct request copy = {
        .command = &note, .channel = channel, .to = {.channel_id = channel->id}};
    bool passed = relay_request(broker->relay, &copy, RELAY_COPY) == STATUS_PENDING;
    buf_close(&numbers);
    channel->last_batch = passed ? BATCH_RELAYED : channel->last_batch;
    return passed;
}

/* Returns the cost in queues, or 0 if the proposer takes nothing now. */
static size_t propose_row(struct broker *broker, struct slice group, struct slice topic)
{
    struct buf *entry;
    if (proposer_begin(&broker->proposer, OPERATION_SIZE_ABOUT, &entry) != STATUS_OK) {
        return 0;
    }
    struct operation_progress progress;
    progress.group = group;
    progress.topic = topic;
    soft_offsets_take(broker->machine, &progress);
    if (progress.count > 0) {
        entry_put_progress(entry, &progress);
        // A leader that was replaced unawares must not forward old progress, which could undo a
        // reset that its successor has made.
        proposer_add(&broker->proposer, &(struct waiter){.forwarded_in_term = !hands_over(broker)});
    }
    return ROW_COST + progress.count;
}

static void propose_oldest(struct broker *broker, size_t budget)
{
    struct slice group;
    struct slice topic;
    size_t cost = 1;
    for (size_t spent = 0;
         cost > 0 && spent < budget && soft_offsets_oldest(broker->machine, &group, &topic);
         spent += cost) {
        cost = propose_row(broker, group, topic);
    }
}

void progress_harden(struct broker *broker)
{
    if (broker_leads(broker) && broker->ports->quorum_fresh(broker->ports->context)) {
        broker->consume->progress.hard_until_ms =
            clock_monotonic_ms(broker->ports->clock) + PROGRESS_PERIOD_MS;
        propose_oldest(broker, SIZE_MAX);
    }
}

void progress_on_leaving(struct broker *broker, struct channel *channel, struct slice group)
{
    const struct client_group *members = channel_consumes_in(channel, group);
    if (members == NULL || !broker_leads(broker)) {
        return;
    }
    MAP_FOREACH(node, &members->subscriptions)
    {
        (void)propose_row(broker, group, node->key);
    }
}

void progress_tick(struct broker *broker, uint64_t now_ms)
{
    struct progress *progress = &broker->consume->progress;
    if (now_ms - progress->clean_ms >= PROGRESS_PERIOD_MS && broker_leads(broker)) {
        propose_oldest(broker, QUEUES_PER_TICK_MAX);
    }
    if (!soft_offsets_oldest(broker->machine, &(struct slice){0}, &(struct slice){0})) {
        progress->clean_ms = now_ms;
    }
}
