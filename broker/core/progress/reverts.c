#include "broker/core/progress/reverts.h"

#include "broker/core/broker.h"
#include "broker/core/channel/client_mishaps.h"
#include "common/remoting/body_heartbeat.h"
#include "common/remoting/codes.h"
#include "common/remoting/extension.h"

#include <inttypes.h>

enum {
    FORK_SIZE_ABOUT = 64,
    /* After a broker group reverts to an earlier state, its nodes start and the evidence arrives
     * within this time. */
    AFTERMATH_MS = LIMITS_PICK(600000, 10000),
};

static bool can_fork(const struct broker *broker)
{
    return broker_drives(broker) && !broker->group->metadata;
}

static bool has_just_forked(const struct broker *broker)
{
    uint64_t forked_ms = machine_group_fork(broker->machine).time_ms;
    return forked_ms != 0 && broker_now_ms(broker) < forked_ms + AFTERMATH_MS;
}

static bool has_just_restarted(const struct broker *broker)
{
    return broker->restarted_ms != 0 &&
           clock_monotonic_ms(broker->ports->clock) - broker->restarted_ms < AFTERMATH_MS;
}

void revert_on_stored(struct broker *broker)
{
    broker->stored_unforked = broker->stored_unforked ||
                              (machine_clock_ms(broker->machine) >= broker->started_ms &&
                               machine_group_fork(broker->machine).time_ms < broker->started_ms);
}

static void on_forked(struct broker *broker, const struct waiter *waiter,
                      const struct operation *operation, const struct operation_result *result)
{
    broker->forks_under_way--;
    if (waiter->context != NULL && result->status == STATUS_OK) {
        log_warn(broker->log, "the group has gone back to an earlier state",
                 "says %s; what it acknowledged since is lost, and consumers return to their "
                 "stored offsets; see docs/reference/recovery.md#all-nodes-go-back-to-snapshots",
                 (const char *)waiter->context);
    }
    if (waiter->to.channel_id == 0) {
        return;
    }
    if (result->status != STATUS_OK || !broker->stored_unforked) {
        reply_with_status(broker, waiter, operation, result);
        return;
    }
    struct command response;
    reply_init(&response, &waiter->to, 0);
    command_add(&response, FIELD_TOO_LATE, slice_text("true"));
    broker_reply(broker, &waiter->to, &response);
}

/* Proposes a FORK operation. A deposed leader may mistake its successor's longer log for lost
 * entries, but that is harmless, because its FORK cannot commit after its term. */
static enum status propose_fork(struct broker *broker, struct reply_to to, const char *witness)
{
    struct buf *entry = NULL;
    enum status status = proposer_begin(&broker->proposer, FORK_SIZE_ABOUT, &entry);
    if (status == STATUS_OK) {
        entry_put_fork(entry, &(struct operation_fork){broker_now_ms(broker)});
        proposer_add(&broker->proposer,
                     &(struct waiter){.done = on_forked, .to = to, .context = (void *)witness});
        broker->forks_under_way++;
    }
    return status;
}

void revert_note(struct broker *broker, const char *witness)
{
    if (can_fork(broker) && broker->forks_under_way == 0 && !has_just_forked(broker)) {
        (void)propose_fork(broker, (struct reply_to){}, witness); // The witness tells it again.
    }
}

/* Whether the consumer has probably got its offset from this broker group. A pull consumer may ask
 * for any offset, but a push consumer or Java's lite consumer rarely does. After a node restarts,
 * such a consumer's periodic commit arrives before the heartbeat that tells its type. */
static bool was_given(const struct broker *broker, const struct request *request,
                      const struct position *at, bool has_offset)
{
    const struct client_group *joined = channel_consumes_in(at->channel, at->group);
    if (joined == NULL) {
        return request->command->code == REQUEST_UPDATE_CONSUMER_OFFSET &&
               has_just_restarted(broker) && has_offset;
    }
    // A broadcasting consumer proves nothing, because its offset file may be from another cluster.
    if (joined->message_model != MODEL_CLUSTERING) {
        return false;
    }
    // Without a stored offset, the consumer's offset may be from a deleted topic, so it counts only
    // just after a restart.
    if (!has_offset) {
        return joined->consume_type == CONSUME_PASSIVELY && has_just_restarted(broker) &&
               position_watch_id(broker, at->topic) == 0;
    }
    return joined->consume_type == CONSUME_PASSIVELY || at->puller.lite;
}

/* Gives a consumer group without an offset one to return to, before the queue grows past its
 * position. If this fails, the consumer's next request tries again. */
static void store_end(struct broker *broker, const struct position *at, int64_t end)
{
    struct buf *entry = NULL;
    size_t size = FORK_SIZE_ABOUT + at->group.size + at->topic.size;
    if (proposer_begin(&broker->proposer, size, &entry) == STATUS_OK) {
        struct operation_offsets offsets;
        offsets.count = 1;
        offsets.commits[0] = (struct offset_commit){
            .group = at->group, .topic = at->topic, .queue_id = at->queue_id, .offset = end};
        entry_put_offsets(entry, &offsets);
        proposer_add(&broker->proposer, &(struct waiter){});
    }
}

bool revert_holds_back(struct broker *broker, const struct request *request,
                       const struct position *at)
{
    if (broker->forks_under_way > 0) {
        return true;
    }
    const struct queue *queue = machine_queue_find(broker->machine, at->topic, at->queue_id);
    int64_t stored = -1;
    if (queue == NULL || at->offset <= queue->offset_next || !can_fork(broker)) {
        return false;
    }
    bool has_offset =
        machine_offset_find(broker->machine, at->group, at->topic, at->queue_id, &stored);
    if (stored > queue->offset_next || !was_given(broker, request, at, has_offset)) {
        return false;
    }
    if (!replica_knows_every_message(broker)) {
        return true;
    }
    if (!has_offset) {
        store_end(broker, at, queue->offset_next);
    }
    if (!positions_watch_group(broker, at->group)) {
        return !has_offset;
    }
    client_mishap(broker, at->channel,
                  (struct mishap_event){.kind = OBSERVED_CONSUMER_BEYOND_END,
                                        .key = "group",
                                        .name = at->group,
                                        .detail_key = "topics",
                                        .detail = at->topic});
    log_warn(broker->log, "a consumer is beyond the end of its queue",
             "group=%.*s topic=%.*s queue=%d offset=%" PRId64 " end=%" PRId64
             "; this consumer group returns to its stored offsets; if all nodes went back to "
             "snapshots, run `raftmq cluster accept-revert` now, or consumers can skip messages",
             SLICE_ARGS(at->group), SLICE_ARGS(at->topic), at->queue_id, at->offset,
             queue->offset_next);
    return true;
}

enum status process_accept_revert(struct broker *broker, struct request *request)
{
    if (!can_fork(broker)) {
        return request_fail(request, STATUS_REFUSED,
                            "a mirror cannot correct its consumers; restart them");
    }
    enum status status = propose_fork(broker, request->to, NULL);
    if (status == STATUS_REHEARSED && broker->stored_unforked) {
        request_add_text(request, FIELD_TOO_LATE, slice_text("true"));
    }
    return status == STATUS_OK ? STATUS_PENDING : status;
}
