#include "broker/core/consume/offset_commit.h"

#include "broker/core/broker.h"
#include "broker/core/positions/positions.h"
#include "broker/machine/consumers/soft_offsets.h"
#include "broker/machine/state/feature.h"

enum { LIFETIME_MS = 3000 }; /* Of an OFFSET_SET. */

/* Offsets only rise, and an idle consumer repeats itself every few seconds. One that was reset
 * waits for a commit of just that offset. */
static bool is_settled(const struct machine *machine, const struct offset_commit *commit)
{
    int64_t known;
    if (machine_offset_held(machine, commit->group, commit->topic, commit->queue_id, &known)) {
        return commit->offset != known;
    }
    const struct queue *queue = machine_queue_find(machine, commit->topic, commit->queue_id);
    return machine_offset_logged(machine, commit->group, commit->topic, commit->queue_id, &known) &&
           commit->offset <= known && (queue == NULL || known <= queue->offset_next);
}

static enum status propose(struct broker *broker, const struct offset_commit *commit,
                           const struct waiter *waiter)
{
    struct buf *entry;
    size_t size = 64 + commit->group.size + commit->topic.size;
    enum status status = proposer_begin(&broker->proposer, size, &entry);
    if (status != STATUS_OK) {
        return status;
    }
    struct operation_offsets offsets;
    offsets.count = 1;
    offsets.commits[0] = *commit;
    entry_put_offsets(entry, &offsets);
    proposer_add(&broker->proposer, waiter != NULL ? waiter : &(struct waiter){0});
    return STATUS_PENDING;
}

enum status offset_commit_propose(struct broker *broker, const struct offset_commit *commit,
                                  const struct waiter *waiter)
{
    return !commit->reset && is_settled(broker->machine, commit) ? STATUS_OK
                                                                 : propose(broker, commit, waiter);
}

static bool take_softly(struct broker *broker, const struct offset_commit *commit)
{
    return !position_watch_is_new(broker, commit->topic) && progress_take(broker, commit);
}

void offset_commit_carry(struct broker *broker, const struct offset_commit *commit)
{
    const struct queue *queue =
        machine_queue_find(broker->machine, commit->topic, commit->queue_id);
    enum status status =
        take_softly(broker, commit)
            ? STATUS_PENDING
            : offset_commit_propose(broker, commit, &(struct waiter){.rides = true});
    if (status == STATUS_PENDING && queue != NULL) {
        struct queue_progress *last = traffic_progress(&broker->traffic, commit->group, queue);
        last->carried = commit->offset > last->carried ? commit->offset : last->carried;
    }
}

static bool in_touch(const struct broker *broker)
{
    const struct broker_ports *ports = broker->ports;
    return broker_leads(broker) ? ports->quorum_fresh(ports->context)
                                : ports->members.hears_leader(ports->members.context);
}

enum status offset_set_propose(struct broker *broker, const struct offset_commit *commit,
                               struct commit_source source, const struct waiter *waiter)
{
    if (machine_feature_level(broker->machine) < FEATURE_LEVEL_2 ||
        (source.periodic && machine_offset_held(broker->machine, commit->group, commit->topic,
                                                commit->queue_id, &(int64_t){0}))) {
        return offset_commit_propose(broker, commit, waiter);
    }
    const struct queue *queue =
        machine_queue_find(broker->machine, commit->topic, commit->queue_id);
    struct queue_progress *last = traffic_progress(&broker->traffic, commit->group, queue);
    int64_t known = -1;
    machine_offset_find(broker->machine, commit->group, commit->topic, commit->queue_id, &known);
    // Judged on arrival: a commit that is progress now must not rewind if it reaches the log late.
    bool goes_back = commit->offset < known || commit->offset < last->committed ||
                     commit->offset < last->carried;
    // A follower does not know the highest offset, so it lets apply compare the two. The exceptions
    // come again by a timer: a push consumer's one-way commit, and an idle consumer's repeat.
    bool idle = commit->offset == known && commit->offset == last->committed;
    bool routine = idle ? source.periodic || source.oneway : source.periodic && source.oneway;
    bool may_go_back = goes_back || (!routine && !broker_leads(broker) && in_touch(broker));
    // Anything else is logged, because a lower offset may be on its way to our state.
    bool repeats = routine || source.periodic
                       ? commit->offset == last->committed || commit->offset == last->carried ||
                             last->committed == 0
                       : commit->offset == last->committed && broker_leads(broker);
    if (!may_go_back) {
        last->committed = commit->offset;
        if (source.oneway && take_softly(broker, commit)) {
            return STATUS_OK;
        }
        return repeats ? offset_commit_propose(broker, commit, waiter)
                       : propose(broker, commit, waiter);
    }
    if (!in_touch(broker)) {
        return STATUS_NO_LEADER;
    }
    struct buf *entry;
    enum status status =
        proposer_begin(&broker->proposer, 64 + commit->group.size + commit->topic.size, &entry);
    if (status != STATUS_OK) {
        return status;
    }
    soft_offset_lower(broker->machine, commit);
    entry_put_offset_set(
        entry, &(struct operation_offset_set){*commit, broker_now_ms(broker) + LIFETIME_MS});
    proposer_add(&broker->proposer, waiter);
    // Only now, so that the retry of one that was rejected goes back as well.
    last->committed = commit->offset;
    last->carried = goes_back ? 0 : last->carried;
    return STATUS_PENDING;
}

enum status offset_take_over(struct broker *broker, const struct offset_commit *commit,
                             int64_t popped, const struct waiter *waiter)
{
    if (!in_touch(broker)) {
        return STATUS_NO_LEADER;
    }
    struct buf *entry;
    size_t size = 2 * (64 + commit->group.size + commit->topic.size);
    enum status status = proposer_begin(&broker->proposer, size, &entry);
    if (status != STATUS_OK) {
        return status;
    }
    // Going back ends the deliveries. Both are in one entry, so nobody sees the lower offset.
    struct operation_offset_set back = {*commit, broker_now_ms(broker) + LIFETIME_MS};
    back.commit.offset = popped;
    soft_offset_lower(broker->machine, commit);
    entry_put_offset_set(entry, &back);
    proposer_add(&broker->proposer, &(struct waiter){0});
    struct operation_offsets offsets;
    offsets.count = 1;
    offsets.commits[0] = *commit;
    entry_put_offsets(entry, &offsets);
    proposer_add(&broker->proposer, waiter);
    return STATUS_PENDING;
}
