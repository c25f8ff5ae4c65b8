/* Measures backlogs, and applies spare_rule.h to them. */
#include "broker/core/backlogs/backlog_account.h"

#include "broker/machine/consumers/losses.h"
#include "broker/machine/consumers/pops.h"
#include "broker/machine/consumers/subscriptions.h"
#include "broker/machine/retention/log_sizes.h"
#include "broker/machine/runs/queue_history.h"
#include "broker/machine/segments/imports.h"
#include "broker/machine/state/feature.h"
#include "common/base/min_max.h"
#include "common/base/scoped.h"
#include "common/remoting/attributes/reserve_time.h"

#include <stdlib.h>

struct backlog *account_backlog(struct backlog_account *account, const struct work_owner *owner)
{
    uint8_t bytes[WORK_KEY_MAX];
    struct slice key = work_key(owner, bytes);
    struct map_node *node = map_find(&account->backlogs, key);
    if (node != NULL) {
        return CONTAINER_OF(node, struct backlog, node);
    }
    struct backlog *backlog = mem_zalloc(sizeof *backlog + key.size);
    key.data = memcpy(backlog->key, key.data, key.size);
    bool valid = work_key_parse(key, &backlog->owner);
    ASSERT(valid);
    backlog->oldest_ms = backlog->life.ms = backlog->position = backlog->lite_position = UINT64_MAX;
    map_put(&account->backlogs, &backlog->node, key);
    return backlog;
}

struct topic_account *account_topic_find(const struct backlog_account *account,
                                         const struct topic *topic)
{
    struct map_node *node = map_find(&account->topics, slice_of(&topic->id, sizeof topic->id));
    return node == NULL ? NULL : CONTAINER_OF(node, struct topic_account, node);
}

static struct topic_account *account_topic(struct backlog_account *account,
                                           const struct topic *topic)
{
    struct topic_account *found = account_topic_find(account, topic);
    if (found == NULL) {
        found = mem_zalloc(sizeof *found + (topic->queue_count * sizeof found->queues[0]));
        found->id = topic->id;
        found->mean_size = topic_mean_size(topic);
        found->queue_count = topic->queue_count;
        for (uint32_t i = 0; i < found->queue_count; i++) {
            found->queues[i] = (struct queue_floors){INT64_MAX, INT64_MAX, INT64_MAX, 0};
        }
        map_put(&account->topics, &found->node, slice_of(&found->id, sizeof found->id));
    }
    return found;
}

bool account_shrink(struct backlog_account *account)
{
    struct map_node *first = map_first(&account->backlogs);
    if (first != NULL) {
        map_remove(&account->backlogs, first);
        free(CONTAINER_OF(first, struct backlog, node));
        return true;
    }
    MAP_FOREACH(node, &account->topics)
    {
        free(CONTAINER_OF(node, struct topic_account, node));
    }
    map_close(&account->topics);
    map_close(&account->backlogs);
    buf_close(&account->at_risk);
    *account = (struct backlog_account){0};
    return false;
}

/* --- Times -------------------------------------------------------------------------------- */

/* Returns 0 if the topic has no retention of its own, and UINT64_MAX if that is unlimited. */
static uint64_t own_retention_ms(const struct broker *broker, const struct topic *topic)
{
    uint64_t ms = topic == NULL ? RESERVE_DEFAULT
                                : reserve_time_in_effect(buf_slice(&topic->attributes),
                                                         live_retention_ms(&broker->live));
    if (ms == RESERVE_DEFAULT) {
        return 0;
    }
    return ms == RESERVE_UNLIMITED ? UINT64_MAX : ms;
}

uint64_t backlogs_spare_ms(const struct broker *broker, const struct topic *topic)
{
    const struct live_settings *live = &broker->live;
    if (live_spare_ms(live) == 0 || !machine_has(broker->machine, CAPABILITY_SPARING)) {
        return 0;
    }
    if (live_retention_paused(live)) {
        return UINT64_MAX;
    }
    uint64_t own_ms = own_retention_ms(broker, topic);
    return own_ms != 0 ? own_ms : u64_max(live_spare_ms(live), live_retention_ms(live));
}

/* A topic's retention counts from the commit, so a short one does not cut the wait short. */
uint64_t transactions_spare_ms(const struct broker *broker, const struct topic *topic)
{
    return u64_max(backlogs_spare_ms(broker, topic), backlogs_spare_ms(broker, NULL));
}

uint64_t backlogs_owed_ms(const struct broker *broker, const struct topic *topic)
{
    const uint64_t unset_ms = UINT64_C(30) * 24 * 3600 * 1000;
    uint64_t ms = transactions_spare_ms(broker, topic);
    return ms != 0 ? ms
                   : u64_max(unset_ms, u64_max(own_retention_ms(broker, topic),
                                               live_retention_ms(&broker->live)));
}

uint64_t backlogs_serve_period_ms(const struct broker *broker)
{
    enum { PERIODS = 8, PERIOD_MAX_MS = 3600 * 1000 };
    return u64_min(backlogs_owed_ms(broker, NULL) / PERIODS, PERIOD_MAX_MS);
}

/* --- Measuring ---------------------------------------------------------------------------- */

/* Returns the backlog's first offset in the queue, or the queue's end. After a failed read it is
 * the queue's first, so that doubt deletes nothing. */
static int64_t first_unfinished(struct machine *machine, const struct backlog *backlog,
                                const struct topic_reader *reader, const struct queue *queue)
{
    int64_t first = queue->offset_next;
    if (backlog->lite_position != UINT64_MAX) {
        enum status status = machine_queue_find_position(machine, queue, backlog->lite_position,
                                                         &first, &(struct index_entry){0});
        first = status == STATUS_OK || status == STATUS_NOT_FOUND ? first : 0;
    }
    if (backlog->pulls && i64_max(topic_reader_offset(reader, queue), queue->offset_first) <
                              topic_reader_end(reader, queue)) {
        first = i64_min(first, topic_reader_offset(reader, queue));
    }
    if (topic_reader_pops(machine, reader)) {
        first = i64_min(first, machine_popped_first(machine, reader->owner.group,
                                                    reader->owner.topic, queue->id));
    }
    enum status status = machine_index_status(machine);
    return i64_max(queue->offset_first, status == STATUS_OK || status == STATUS_BUSY ? first : 0);
}

/* The offset from which the backlog is owed nothing; INT64_MAX if there is none. */
static int64_t owed_end(const struct backlog *backlog, const struct topic_reader *reader,
                        const struct queue *queue)
{
    return backlog->lite_position != UINT64_MAX ? INT64_MAX : topic_reader_end(reader, queue);
}

static void note_oldest(struct machine *machine, const struct queue *queue, int64_t offset,
                        struct backlog *sum)
{
    struct index_entry entry;
    struct pack_run run;
    if (machine_queue_peek(machine, queue, offset, &entry) != STATUS_OK) {
        return;
    }
    bool imported = offset < queue_local_first(queue) &&
                    entry.position < topic_last_import(machine, queue->topic).end &&
                    machine_run_find(machine, queue, offset, &run) == STATUS_OK;
    sum->position = u64_min(sum->position, entry.position);
    sum->oldest_ms = u64_min(
        sum->oldest_ms, imported ? run.logged_ms : topic_logged_ms(machine, queue->topic, &entry));
}

static uint64_t lost_since_giving_way(const struct machine *machine, const struct work_owner *owner)
{
    uint64_t count = 0;
    if (machine_loss_find(machine, owner, LOSS_BY_SPARE_SPACE) == NULL) {
        return 0;
    }
    for (enum loss_rule rule = LOSS_BY_AGE; rule <= LOSS_RULE_LAST; rule++) {
        const struct loss *loss = machine_loss_find(machine, owner, rule);
        count += loss == NULL ? 0 : loss->count;
    }
    return count;
}

bool account_measure(struct broker *broker, struct backlog_account *account,
                     struct backlog *backlog)
{
    struct machine *machine = broker->machine;
    const struct work_owner *owner = &backlog->owner;
    struct topic_reader reader;
    if (owner->kind == WORK_TRANSACTIONS || !topic_reader_find(machine, owner, &reader)) {
        return true;
    }
    struct backlog sum = *backlog;
    uint64_t span = 0;
    uint64_t missed = 0;
    for (uint32_t i = 0; i < reader.topic->queue_count; i++) {
        const struct queue *queue = &reader.topic->queues[i];
        int64_t first = first_unfinished(machine, backlog, &reader, queue);
        if (first < queue->offset_next) {
            span += (uint64_t)i64_max(
                1, i64_min(queue->offset_next, owed_end(backlog, &reader, queue)) - first);
            note_oldest(machine, queue, first, &sum);
        }
        missed += (uint64_t)i64_max(0, queue->offset_first - topic_reader_offset(&reader, queue));
    }
    uint64_t mean_size = account_topic(account, reader.topic)->mean_size;
    uint64_t size = span * mean_size;
    if (sum.position < account->limits.due && size > account->limits.budget / 2) {
        // Large messages that are finished may have raised the mean.
        size = u64_min(size, machine_topic_size_from(machine, reader.topic, sum.position));
    }
    if (store_missed(broker)) {
        return false;
    }
    // A backlog that has given way is smaller afterwards. Until its group moves on it keeps its
    // former size, or it would be copied and dropped over and over.
    missed = missed == 0 ? 0 : u64_min(missed, lost_since_giving_way(machine, owner));
    backlog->size = size + (missed * mean_size);
    backlog->position = sum.position;
    backlog->oldest_ms = machine_index_status(machine) == STATUS_OK ? sum.oldest_ms : UINT64_MAX;
    return true;
}

/* --- Judging ------------------------------------------------------------------------------ */

static struct spare_facts facts_of(const struct broker *broker,
                                   const struct backlog_account *account,
                                   const struct backlog *backlog, const struct topic *topic)
{
    bool halves = backlog->owner.kind == WORK_TRANSACTIONS;
    uint64_t default_ms = live_retention_ms(&broker->live);
    default_ms = default_ms == 0 ? UINT64_MAX : default_ms;
    uint64_t own_ms = halves ? 0 : own_retention_ms(broker, topic);
    bool outlives = own_ms > default_ms || own_ms == UINT64_MAX; // Then history has it anyway.
    uint64_t end = u64_max(machine_entry_position(broker->machine),
                           machine_segment_newest(broker->machine) * SEGMENT_SIZE);
    uint64_t behind = outlives ? 0 : end - u64_min(end, backlog->position);
    struct spare_facts facts = {
        .age_ms = timekeeper_age_ms(broker, u64_min(backlog->oldest_ms, broker_now_ms(broker))),
        .retention_ms = own_ms != 0 ? own_ms : default_ms,
        .own_retention = own_ms != 0,
        .spare_ms =
            halves ? transactions_spare_ms(broker, topic) : backlogs_spare_ms(broker, topic),
        .size = {behind, account->limits.size_max},
        .disk = {behind, account->limits.disk_max},
    };
    facts.spare_ms = outlives ? 0 : facts.spare_ms;
    facts.retention_ms = live_retention_paused(&broker->live) ? UINT64_MAX : facts.retention_ms;
    return facts;
}

/* Sets the backlog's life. `added` is the part of its size that no smaller backlog has. */
static void forecast(const struct broker *broker, struct backlog_account *account,
                     struct backlog *backlog, struct spare_facts facts, uint64_t added)
{
    if (facts.spare_ms != 0) {
        facts.space = (struct spare_gauge){account->forecast.used + added, account->limits.budget};
        (void)spare_admit(&account->forecast, backlog->size, added);
    }
    facts.spare_ms = backlog->refused ? 0 : facts.spare_ms;
    if (facts.age_ms < broker->settings->finding_delay_ms) { // One burst is no rate.
        facts.size.used = facts.disk.used = facts.space.used = 0;
    }
    if (backlog->count == 0 || backlog->oldest_ms == UINT64_MAX) {
        return;
    }
    backlog->life = spare_life(&facts);
    if (facts.age_ms < backlog->life.ms / 2) {
        return;
    }
    const struct subscription_row *row = work_subscription(broker->machine, &backlog->owner);
    if (row == NULL || !row->muted) {
        backlog->served_ms = work_served_ms(broker, &backlog->owner);
        buf_put(&account->at_risk, (const void *)&backlog, sizeof(void *));
    }
}

static void judge_transactions(const struct broker *broker, struct backlog_account *account,
                               struct backlog *backlog)
{
    const struct topic *topic = machine_topic_find(broker->machine, backlog->owner.topic);
    const struct spare_facts facts = facts_of(broker, account, backlog, topic);
    if (facts.spare_ms != 0) {
        backlog->refused =
            account->transactions_size + backlog->size > account->limits.relocation_max ||
            !spare_admit(&account->reached, backlog->size, backlog->size);
        account->transactions_size += backlog->refused ? 0 : backlog->size;
    }
    forecast(broker, account, backlog, facts, backlog->size);
}

/* Charges a backlog that retention has reached to the budget. Returns false if it does not fit. */
static bool charge(struct backlog_account *account, const struct topic_reader *reader,
                   const struct backlog *backlog, const int64_t *firsts)
{
    const struct topic *topic = reader->topic;
    uint64_t size = backlog->size;
    struct topic_account *sums = account_topic(account, topic);
    uint64_t added = 0;
    uint64_t packed = 0;
    for (uint32_t i = 0; i < sums->queue_count; i++) {
        int64_t end = i64_min(sums->queues[i].charged, topic->queues[i].offset_next);
        end = i64_min(end, owed_end(backlog, reader, &topic->queues[i]));
        added += (uint64_t)i64_max(0, end - firsts[i]);
        packed +=
            (uint64_t)i64_max(0, i64_min(end, queue_local_first(&topic->queues[i])) - firsts[i]);
    }
    if (!spare_admit(&account->reached, size, u64_min(size, added * sums->mean_size))) {
        return false;
    }
    for (uint32_t i = 0; i < sums->queue_count; i++) {
        // Others share only the space of a backlog that reaches the queue's end.
        if (owed_end(backlog, reader, &topic->queues[i]) == INT64_MAX) {
            sums->queues[i].charged = i64_min(sums->queues[i].charged, firsts[i]);
        }
    }
    sums->spared_size += packed * sums->mean_size;
    account->spared_size += packed * sums->mean_size;
    return true;
}

bool account_judge(struct broker *broker, struct backlog_account *account, struct backlog *backlog)
{
    struct topic_reader reader;
    if (backlog->owner.kind == WORK_TRANSACTIONS) {
        judge_transactions(broker, account, backlog);
        return true;
    }
    if (!topic_reader_find(broker->machine, &backlog->owner, &reader)) {
        return true;
    }
    struct topic_account *sums = account_topic(account, reader.topic);
    SCOPED(buf_close) struct buf space = {0};
    int64_t *firsts = (void *)buf_extend(&space, (sums->queue_count + 1) * sizeof *firsts);
    for (uint32_t i = 0; i < sums->queue_count; i++) {
        firsts[i] = first_unfinished(broker->machine, backlog, &reader, &reader.topic->queues[i]);
    }
    if (store_missed(broker)) {
        return false;
    }
    const struct spare_facts facts = facts_of(broker, account, backlog, reader.topic);
    bool known =
        machine_index_status(broker->machine) == STATUS_OK && backlog->oldest_ms != UINT64_MAX;
    bool reached = facts.age_ms >= facts.retention_ms ||
                   (!account->limits.archives && backlog->position < account->limits.due);
    backlog->refused =
        known && reached && facts.spare_ms != 0 && !charge(account, &reader, backlog, firsts);
    for (uint32_t i = 0; !backlog->refused && i < sums->queue_count; i++) {
        struct queue_floors *floors = &sums->queues[i];
        int64_t end = owed_end(backlog, &reader, &reader.topic->queues[i]);
        floors->kept = i64_min(floors->kept, firsts[i]);
        if (end == INT64_MAX) {
            floors->open = i64_min(floors->open, firsts[i]);
        } else if (firsts[i] < end) {
            floors->lapsed_end = i64_max(floors->lapsed_end, end);
        }
        sums->has_floor = true;
    }
    uint64_t before = account->forecast.used;
    forecast(broker, account, backlog, facts,
             backlog->size - u64_min(backlog->size, sums->largest));
    sums->largest += account->forecast.used - before;
    return true;
}
