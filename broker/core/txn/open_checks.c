#include "broker/core/txn/open_checks.h"

#include <stdlib.h>

/* The check-backs about one transaction that have no response yet. */
struct open_check {
    struct map_node node;
    struct list in_unswept;
    uint64_t position;
    uint64_t last_channel_id; /* The producer that was asked last. */
    bool last_is_trusted;
    uint32_t owed_by_last; /* Trusted producers that were asked in a row count as one. */
    uint32_t owed_by_earlier;
    uint32_t doubted; /* The rollbacks that were booked to earlier producers without proof. */
    uint64_t stage;   /* In which those arrived. */
};

static struct open_check *find(const struct open_checks *checks, uint64_t position)
{
    struct map_node *node = map_find(&checks->by_position, slice_of(&position, sizeof position));
    return node == NULL ? NULL : CONTAINER_OF(node, struct open_check, node);
}

static void forget(struct open_checks *checks, struct open_check *check)
{
    map_remove(&checks->by_position, &check->node);
    list_remove(&check->in_unswept);
    free(check);
}

void open_checks_init(struct open_checks *checks)
{
    *checks = (struct open_checks){0};
    list_init(&checks->unswept);
}

void open_checks_reset(struct open_checks *checks)
{
    MAP_FOREACH(node, &checks->by_position)
    {
        forget(checks, CONTAINER_OF(node, struct open_check, node));
    }
    map_close(&checks->by_position);
}

void open_checks_sweep(struct open_checks *checks, const struct machine *machine, size_t max)
{
    size_t left = max < checks->by_position.count ? max : checks->by_position.count;
    for (; left > 0; left--) {
        struct open_check *check =
            CONTAINER_OF(list_pop(&checks->unswept), struct open_check, in_unswept);
        const struct transaction *half = machine_transaction_find(machine, check->position);
        list_append(&checks->unswept, &check->in_unswept);
        if (half == NULL ||
            (half->state != TRANSACTION_PENDING && half->state != TRANSACTION_EXPIRED)) {
            forget(checks, check);
        }
    }
}

void open_checks_add(struct open_checks *checks, const struct machine *machine,
                     struct sent_check sent)
{
    ASSERT(sent.channel_id != ANONYMOUS_CHANNEL);
    open_checks_sweep(checks, machine, 2);
    struct open_check *check = find(checks, sent.position);
    if (check == NULL) {
        check = mem_zalloc(sizeof *check);
        check->position = sent.position;
        check->owed_by_earlier = sent.inherited;
        map_put(&checks->by_position, &check->node,
                slice_of(&check->position, sizeof check->position));
        list_append(&checks->unswept, &check->in_unswept);
    }
    if (check->last_channel_id != sent.channel_id && !(check->last_is_trusted && sent.is_trusted)) {
        check->owed_by_earlier += check->owed_by_last;
        check->owed_by_last = 0;
    }
    check->last_channel_id = sent.channel_id;
    check->last_is_trusted = sent.is_trusted;
    check->owed_by_last++;
}

/* Assumes that the doubted rollbacks came from the last producer, so the earlier ones still owe. */
static void restart_proof(struct open_check *check)
{
    uint32_t rebooked = check->doubted < check->owed_by_last ? check->doubted : check->owed_by_last;
    check->owed_by_earlier += rebooked;
    check->owed_by_last -= rebooked;
    check->doubted = 0;
}

void open_checks_set_stage(struct open_checks *checks, uint64_t position, uint64_t stage)
{
    struct open_check *check = find(checks, position);
    if (check != NULL && check->stage != stage) {
        check->stage = stage;
        restart_proof(check);
    }
}

/* The last producer is taken to have said "rollback" only if the earlier ones cannot explain all
 * rollbacks. They may still respond after that, so a confirmation needs the same proof again. */
static void book_anonymous_rollback(struct open_check *check)
{
    if (check->owed_by_earlier > 0) {
        check->owed_by_earlier--;
        check->doubted++;
        return;
    }
    check->owed_by_last--;
    restart_proof(check);
}

struct check_author open_checks_take(struct open_checks *checks, uint64_t position,
                                     uint64_t channel_id, enum decision decision)
{
    struct open_check *check = find(checks, position);
    if (check == NULL) {
        return (struct check_author){.channel_id = ANONYMOUS_CHANNEL};
    }
    const struct check_author author = {check->last_channel_id, check->owed_by_earlier == 0};
    ASSERT(check->owed_by_last > 0 || check->owed_by_earlier > 0);
    if (channel_id == ANONYMOUS_CHANNEL && decision == DECISION_ROLLBACK) {
        book_anonymous_rollback(check);
    } else if (check->owed_by_last > 0) {
        check->owed_by_last--;
    } else {
        check->owed_by_earlier--;
    }
    if (check->owed_by_last == 0 && check->owed_by_earlier == 0) {
        forget(checks, check);
    }
    return author;
}
