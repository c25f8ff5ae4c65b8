/* Answers questions from the last complete account. */
#include "broker/core/backlogs/backlog_passes.h"
#include "broker/machine/consumers/losses.h"
#include "broker/machine/consumers/subscriptions.h"
#include "broker/machine/state/clock_steps.h"
#include "broker/machine/transactions/transaction_states.h"
#include "common/base/min_max.h"

#include <stdlib.h>

static const struct backlog_account *last_account(const struct broker *broker)
{
    return broker->backlogs->main.done;
}

const struct backlog *backlog_find(const struct broker *broker, const struct work_owner *owner)
{
    uint8_t key[WORK_KEY_MAX];
    bool valid = owner->group.size <= NAME_MAX_SIZE && owner->topic.size <= NAME_MAX_SIZE;
    struct map_node *node =
        valid ? map_find(&last_account(broker)->backlogs, work_key(owner, key)) : NULL;
    return node == NULL ? NULL : CONTAINER_OF(node, struct backlog, node);
}

static uint64_t deadline_ms(const struct broker *broker, const struct backlog *backlog,
                            uint64_t since_ms)
{
    return backlog->life.ms == UINT64_MAX
               ? 0
               : since_ms + machine_clock_steps_since(broker->machine, since_ms) + backlog->life.ms;
}

uint64_t backlog_deadline_ms(const struct broker *broker, const struct backlog *backlog)
{
    return backlog == NULL ? 0 : deadline_ms(broker, backlog, backlog->oldest_ms);
}

uint64_t transaction_deadline_ms(const struct broker *broker, const struct transaction *half)
{
    const struct work_owner owner = transaction_owner(half);
    const struct backlog *backlog =
        transaction_awaits_operator(half) ? backlog_find(broker, &owner) : NULL;
    return backlog == NULL ? 0 : deadline_ms(broker, backlog, transaction_idle_since_ms(half));
}

size_t backlogs_at_risk(const struct broker *broker, const struct backlog *const **out)
{
    *out = (const struct backlog *const *)(const void *)last_account(broker)->at_risk.data;
    return last_account(broker)->at_risk.size / sizeof(void *);
}

size_t backlogs_filling(const struct broker *broker, const struct backlog *const **out)
{
    *out = (const struct backlog *const *)(const void *)last_account(broker)->filling.data;
    return last_account(broker)->filling.size / sizeof(void *);
}

const struct map *backlogs_all(const struct broker *broker)
{
    return &last_account(broker)->backlogs;
}

bool work_is_awaited(const struct broker *broker, const struct work_owner *owner)
{
    return owner->kind != WORK_MESSAGES || !group_is_untracked(broker->machine, owner->group);
}

uint64_t work_served_ms(const struct broker *broker, const struct work_owner *owner)
{
    const struct subscription_row *row = work_subscription(broker->machine, owner);
    return row == NULL ? UINT64_MAX : subscription_served_ms(row);
}

struct ranked_loss {
    uint64_t served_ms;
    const struct loss *loss;
};

static int latest_first(const void *left, const void *right)
{
    const struct ranked_loss *a = left;
    const struct ranked_loss *b = right;
    return a->served_ms != b->served_ms ? (a->served_ms < b->served_ms ? 1 : -1)
                                        : slice_compare(a->loss->node.key, b->loss->node.key);
}

void losses_awaited(const struct broker *broker, struct buf *out)
{
    const struct map *losses = machine_losses(broker->machine);
    struct ranked_loss *ranks = mem_alloc((losses->count + 1) * sizeof *ranks);
    size_t count = 0;
    MAP_FOREACH(node, losses)
    {
        const struct loss *loss = CONTAINER_OF(node, struct loss, node);
        if (work_is_awaited(broker, &loss->owner)) {
            ranks[count++] = (struct ranked_loss){work_served_ms(broker, &loss->owner), loss};
        }
    }
    qsort(ranks, count, sizeof *ranks, latest_first);
    for (size_t i = 0; i < count; i++) {
        buf_put(out, (const void *)&ranks[i].loss, sizeof(void *));
    }
    free(ranks);
}

uint64_t backlogs_spared_size(const struct broker *broker, const struct topic *topic)
{
    if (backlogs_spare_ms(broker, NULL) == 0) {
        return 0;
    }
    if (topic == NULL) {
        return last_account(broker)->sizes.trimmed;
    }
    const struct topic_account *sums = account_topic_find(last_account(broker), topic);
    return sums == NULL ? 0 : sums->sizes.trimmed;
}

bool backlogs_spare_topic(const struct broker *broker, const struct topic *topic)
{
    return account_topic_find(last_account(broker), topic) != NULL &&
           backlogs_spare_ms(broker, NULL) != 0;
}

int64_t backlogs_floor(const struct broker *broker, const struct queue *queue)
{
    const struct topic_account *sums = account_topic_find(last_account(broker), queue->topic);
    if (backlogs_spare_ms(broker, NULL) == 0) {
        return INT64_MAX;
    }
    if (last_account(broker)->known_ms == 0) {
        return 0;
    }
    return sums == NULL || (uint32_t)queue->id >= sums->queue_count ? INT64_MAX
                                                                    : sums->queues[queue->id].kept;
}

int64_t backlogs_next_owed(const struct broker *broker, const struct queue *queue, int64_t offset)
{
    const struct topic_account *sums = account_topic_find(last_account(broker), queue->topic);
    offset = i64_max(offset, backlogs_floor(broker, queue));
    if (sums == NULL || (uint32_t)queue->id >= sums->queue_count) {
        return offset;
    }
    const struct queue_floors *floors = &sums->queues[queue->id];
    return offset < floors->lapsed_end ? offset : i64_max(offset, floors->open);
}

int64_t backlogs_owed_end(const struct broker *broker, const struct queue *queue, int64_t first,
                          int64_t end)
{
    const struct topic_account *sums = account_topic_find(last_account(broker), queue->topic);
    bool lapses = sums != NULL && (uint32_t)queue->id < sums->queue_count &&
                  sums->queues[queue->id].open >= end;
    return lapses ? i64_max(first, i64_min(end, sums->queues[queue->id].lapsed_end)) : end;
}

uint64_t backlogs_known_ms(const struct broker *broker)
{
    // The time alone would never cover an idle group's last message.
    const struct backlog_account *account = last_account(broker);
    bool current =
        account->known_ms != 0 && account->known_index == machine_applied_index(broker->machine);
    return current || backlogs_spare_ms(broker, NULL) == 0 ? UINT64_MAX : account->known_ms;
}

uint64_t backlogs_transaction_spare_ms(const struct broker *broker, const struct transaction *half)
{
    return transaction_awaits_operator(half) ? transactions_spare_ms(broker, half->topic) : 0;
}

uint64_t backlogs_transactions_size(const struct broker *broker)
{
    return last_account(broker)->transactions_size;
}
