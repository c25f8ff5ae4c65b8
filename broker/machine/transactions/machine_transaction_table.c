/* The table of half messages: maps, lists and schedules, and nothing of what decides. */
#include "broker/machine/machine_internal.h"
#include "broker/machine/transactions/transaction_states.h"

#include <stdlib.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

enum { TRANSACTION_DIRTY_SIZE = TRANSACTION_ROW_SIZE + 32 };

/* Transactions come and go by the thousand: they are taken from slabs. A slab that is empty goes,
 * if another one has room: after a burst the memory is given back. */
struct transaction_slab {
    struct list link; /* In the machine's list while it has room. */
    struct list free; /* Of transaction.age */
    uint32_t used;
    struct transaction transactions[TRANSACTIONS_PER_SLAB];
};

static struct transaction_slab *slab_new(struct machine *machine);
static void slab_give_back(struct machine *machine, struct transaction *transaction);
static struct heap *schedule_of(struct machine *machine, const struct transaction *transaction);
static void count_add(struct machine *machine, struct transaction *transaction, int64_t step);
static void producer_group_free(struct machine *machine, struct producer_group *group);

static bool is_decided(enum transaction_state state)
{
    return state == TRANSACTION_COMMITTED || state == TRANSACTION_ROLLED_BACK;
}

struct transaction *transaction_new(struct machine *machine)
{
    struct transaction_slab *slab =
        list_empty(&machine->slabs)
            ? slab_new(machine)
            : CONTAINER_OF(machine->slabs.next, struct transaction_slab, link);
    struct transaction *transaction = CONTAINER_OF(list_pop(&slab->free), struct transaction, age);
    if (++slab->used == TRANSACTIONS_PER_SLAB) {
        list_remove(&slab->link);
    }
    *transaction = (struct transaction){.visible_offset = -1, .slab = slab};
    return transaction;
}

static struct transaction_slab *slab_new(struct machine *machine)
{
    struct transaction_slab *slab = mem_alloc(sizeof *slab);
    slab->used = 0;
    slab->link = (struct list){};
    list_init(&slab->free);
    for (size_t i = 0; i < TRANSACTIONS_PER_SLAB; i++) {
        list_append(&slab->free, &slab->transactions[i].age);
    }
    list_append(&machine->slabs, &slab->link);
    return slab;
}

static void slab_give_back(struct machine *machine, struct transaction *transaction)
{
    struct transaction_slab *slab = transaction->slab;
    list_prepend(&slab->free, &transaction->age);
    slab->used--;
    if (!list_linked(&slab->link)) {
        list_append(&machine->slabs, &slab->link);
    } else if (slab->used == 0 && machine->slabs.next != machine->slabs.prev) {
        list_remove(&slab->link);
        free(slab);
    }
}

static void schedule_join(struct transaction *transaction)
{
    struct map *schedules = &transaction->group->schedules;
    struct map_node *node =
        map_find(schedules, slice_of(&transaction->topic_hash, sizeof transaction->topic_hash));
    if (node == NULL) {
        struct check_schedule *schedule = mem_zalloc(sizeof *schedule);
        schedule->topic_hash = transaction->topic_hash;
        node = &schedule->node;
        map_put(schedules, node, slice_of(&schedule->topic_hash, sizeof schedule->topic_hash));
    }
    transaction->schedule = CONTAINER_OF(node, struct check_schedule, node);
    transaction->schedule->transaction_count++;
}

static void schedule_leave(struct transaction *transaction)
{
    struct check_schedule *schedule = transaction->schedule;
    ASSERT(schedule->transaction_count > 0);
    if (--schedule->transaction_count == 0) {
        ASSERT(heap_first(&schedule->due) == NULL);
        map_remove(&transaction->group->schedules, &schedule->node);
        heap_close(&schedule->due);
        free(schedule);
    }
}

void transaction_free(struct machine *machine, struct transaction *transaction)
{
    struct producer_group *group = transaction->group;
    heap_remove(schedule_of(machine, transaction), &transaction->due);
    count_add(machine, transaction, -1);
    transaction_index_remove(&machine->transactions, transaction);
    twin_remove(machine, transaction);
    list_remove(&transaction->age);
    list_remove(&transaction->outcome);
    list_remove(&transaction->dirty);
    if (transaction->stored) {
        struct key key = key_transaction(transaction->position);
        kv_batch_delete(machine->deletes, key_slice(&key));
    }
    if (transaction->keys != transaction->keys_inline) {
        free(transaction->keys);
    }
    schedule_leave(transaction);
    slab_give_back(machine, transaction);
    if (--group->transaction_count == 0) {
        producer_group_free(machine, group);
    }
}

void transaction_mark_dirty(struct machine *machine, struct transaction *transaction)
{
    if (!list_linked(&transaction->dirty)) {
        list_append(&machine->transactions_dirty, &transaction->dirty);
        machine->dirty_size += TRANSACTION_DIRTY_SIZE;
    }
}

void transaction_link(struct machine *machine, struct transaction *transaction)
{
    transaction_index_put(&machine->transactions, transaction);
    if (transaction->has_identity) {
        twin_put(machine, transaction);
    }
    transaction->group->transaction_count++;
    schedule_join(transaction);
    list_append(&machine->ages[transaction->state], &transaction->age);
    count_add(machine, transaction, 1);
    if (is_decided(transaction->state)) {
        list_append(&machine->outcomes, &transaction->outcome);
    }
}

static struct heap *schedule_of(struct machine *machine, const struct transaction *transaction)
{
    if (transaction->state == TRANSACTION_EXPIRED) {
        return &machine->expired;
    }
    return transaction->claim == CLAIM_OPEN ? &machine->claims : &transaction->schedule->due;
}

void transaction_schedule(struct machine *machine, struct transaction *transaction, uint64_t due_ms)
{
    uint64_t position = transaction->position;
    if (transaction->state == TRANSACTION_PENDING) {
        heap_put(schedule_of(machine, transaction), &transaction->due,
                 transaction->claim == CLAIM_OPEN ? 0 : due_ms, position);
    } else if (transaction->state == TRANSACTION_EXPIRED) {
        heap_put(&machine->expired, &transaction->due, machine_body_position(machine, position),
                 position);
    }
}

void transaction_set_state(struct machine *machine, struct transaction *transaction,
                           enum transaction_state state, uint64_t due_ms)
{
    ASSERT(!is_decided(transaction->state));
    heap_remove(schedule_of(machine, transaction), &transaction->due);
    count_add(machine, transaction, -1);
    list_remove(&transaction->age);
    transaction->state = state;
    list_append(&machine->ages[state], &transaction->age);
    count_add(machine, transaction, 1);
    transaction_schedule(machine, transaction, due_ms);
    if (is_decided(state)) {
        transaction->claim = CLAIM_NONE;
        transaction->decided_ms = machine->meta.clock_ms;
        transaction->outcome_number = machine->meta.outcome_next++;
        list_append(&machine->outcomes, &transaction->outcome);
        if (transaction->keys != transaction->keys_inline) {
            free(transaction->keys);
        }
        transaction->keys = transaction->keys_inline;
        transaction->key_count = 0;
    }
    transaction_mark_dirty(machine, transaction);
}

struct producer_group *producer_group_get(struct machine *machine, struct slice name)
{
    struct map_node *node = map_find(&machine->producer_groups, name);
    if (node != NULL) {
        return CONTAINER_OF(node, struct producer_group, node);
    }
    struct producer_group *group = mem_zalloc(sizeof *group);
    bool fits = name_set(&group->name, name);
    ASSERT(fits);
    group->id = machine->meta.next_id++;
    map_put(&machine->producer_groups, &group->node, name_slice(&group->name));
    list_append(&machine->producer_groups_dirty, &group->dirty);
    return group;
}

static void producer_group_free(struct machine *machine, struct producer_group *group)
{
    if (group->stored) {
        struct key key = key_producer_group(group->id);
        kv_batch_delete(machine->deletes, key_slice(&key));
    }
    map_remove(&machine->producer_groups, &group->node);
    list_remove(&group->dirty);
    ASSERT(group->schedules.count == 0);
    map_close(&group->schedules);
    free(group);
}

struct transaction *transaction_walk(const struct machine *machine, struct transaction *previous)
{
    unsigned state = previous == NULL ? TRANSACTION_PENDING : previous->state;
    const struct list *node = previous == NULL ? machine->ages[state].next : previous->age.next;
    while (node == &machine->ages[state]) {
        if (state == TRANSACTION_EXPIRED) {
            return NULL;
        }
        node = machine->ages[++state].next;
    }
    return CONTAINER_OF(node, struct transaction, age);
}

void transactions_close(struct machine *machine)
{
    for (struct transaction *first; (first = transaction_walk(machine, NULL)) != NULL;) {
        first->stored = false; // Closing is not deleting.
        transaction_free(machine, first);
    }
    // Without transactions there are no producer groups, unless loading failed between the two.
    for (struct map_node *node; (node = map_first(&machine->producer_groups)) != NULL;) {
        producer_group_free(machine, CONTAINER_OF(node, struct producer_group, node));
    }
    transaction_index_close(&machine->transactions);
    transaction_index_close(&machine->identities);
    transaction_index_close(&machine->variants);
    heap_close(&machine->expired);
    heap_close(&machine->claims);
    map_close(&machine->producer_groups);
    for (struct list *node; (node = list_pop(&machine->slabs)) != NULL;) {
        free(CONTAINER_OF(node, struct transaction_slab, link));
    }
}

void transaction_set_topic(struct transaction *transaction, struct topic *topic)
{
    transaction->topic = topic;
    if (topic != NULL) {
        topic->had_transactions = true;
    }
}

void transaction_count_wait(const struct transaction *transaction, int64_t step)
{
    if (transaction->topic == NULL || is_decided(transaction->state)) {
        return;
    }
    struct queue_waits *waits = &transaction->topic->waits[transaction->queue_id];
    uint32_t *count = transaction->claim == CLAIM_OPEN            ? &waits->claims
                      : transaction->state == TRANSACTION_PENDING ? &waits->pending
                                                                  : &waits->expired;
    ASSERT(step > 0 || *count > 0);
    *count += (uint32_t)step;
}

/* Count it (step 1) or take it out of the counts (step -1), by its present state. */
static void count_add(struct machine *machine, struct transaction *transaction, int64_t step)
{
    struct machine_counters *counters = &machine->meta.counters;
    transaction_count_wait(transaction, step);
    if (transaction->state == TRANSACTION_PENDING) {
        counters->pending += (uint64_t)step;
        transaction->group->pending_count += (uint64_t)step;
        if (step > 0) {
            segment_hold(machine, HOLD_HALF, &transaction->hold, transaction->position,
                         transaction->size);
        } else {
            segment_release(machine, &transaction->hold, transaction->position, transaction->size);
        }
    } else if (transaction->state == TRANSACTION_EXPIRED) {
        counters->expired += (uint64_t)step;
        transaction->group->expired_count += (uint64_t)step;
        if (transaction->claim == CLAIM_OPEN) {
            machine->claims_halted += (uint64_t)step;
            transaction->group->halted_count += (uint64_t)step;
        } else if (transaction_is_denied(transaction)) {
            transaction->group->denied_count += (uint64_t)step;
        }
    }
    if (!is_decided(transaction->state) && transaction->delay.ms != 0) {
        counters->delayed_halves += (uint64_t)step;
    }
    if (!is_decided(transaction->state) && transaction->topic == NULL) {
        machine->orphans += (uint64_t)step;
    }
}

/* --- Reading ------------------------------------------------------------------------------ */

const struct transaction *machine_transaction_find(const struct machine *machine, uint64_t position)
{
    return transaction_index_find_position(&machine->transactions, position);
}

const struct transaction *machine_transaction_find_id(const struct machine *machine,
                                                      struct slice producer_group, struct slice id)
{
    const struct transaction *head =
        transaction_index_find_id(&machine->identities, producer_group, id);
    const struct transaction *other =
        transaction_index_find_id(&machine->variants, producer_group, id);
    return other != NULL && other->position > head->position ? other : head;
}

const struct map *machine_producer_groups(const struct machine *machine)
{
    return &machine->producer_groups;
}

const struct transaction *machine_transaction_next(const struct machine *machine,
                                                   enum transaction_state state,
                                                   const struct transaction *previous)
{
    const struct list *head = &machine->ages[state];
    const struct list *node = previous == NULL ? head->next : previous->age.next;
    return node == head ? NULL : CONTAINER_OF(node, struct transaction, age);
}

static bool is_due_before(const struct heap_node *a, const struct heap_node *b)
{
    return a->due != b->due ? a->due < b->due : a->tie < b->tie;
}

/* Merges two sorted lists into `out`, from the back, and keeps the first `max`. */
static uint32_t merge_due(const struct transaction **out, uint32_t count, uint32_t max,
                          struct heap_node *const *more, uint32_t more_count)
{
    uint32_t total = count + more_count;
    while (more_count > 0) {
        uint32_t place = count + more_count - 1;
        const struct transaction *last =
            count > 0 && is_due_before(more[more_count - 1], &out[count - 1]->due)
                ? out[--count]
                : CONTAINER_OF(more[--more_count], struct transaction, due);
        if (place < max) {
            out[place] = last;
        }
    }
    return total < max ? total : max;
}

uint32_t machine_transactions_due_if(const struct producer_group *group, uint64_t now_ms,
                                     topic_filter *filter, void *context, uint32_t max,
                                     const struct transaction **out)
{
    struct heap_node **nodes = NULL;
    uint32_t count = 0;
    MAP_FOREACH(node, &group->schedules)
    {
        const struct heap *due = &CONTAINER_OF(node, struct check_schedule, node)->due;
        struct heap_node *first = heap_first(due);
        uint64_t until_ms = count > 0 && count == max ? out[count - 1]->due.due : now_ms;
        if (first == NULL || first->due > until_ms ||
            (filter != NULL && !filter(context, CONTAINER_OF(first, struct transaction, due)))) {
            continue; // Most topics, at most times.
        }
        if (nodes == NULL) {
            nodes = mem_alloc(((size_t)max + 1) * sizeof(struct heap_node *));
        }
        count =
            merge_due(out, count, max, nodes, (uint32_t)heap_find_due(due, until_ms, max, nodes));
    }
    free(nodes);
    return count;
}

uint32_t machine_transactions_due(const struct machine *machine, const struct producer_group *group,
                                  uint64_t now_ms, uint32_t max, const struct transaction **out)
{
    (void)machine;
    return machine_transactions_due_if(group, now_ms, NULL, NULL, max, out);
}
