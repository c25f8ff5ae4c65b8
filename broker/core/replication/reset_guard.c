#include "broker/core/replication/reset_guard.h"

#include "broker/core/broker.h"
#include "broker/machine/consumers/soft_offsets.h"
#include "broker/machine/state/feature.h"
#include "common/base/min_max.h"

#include <stdlib.h>

enum {
    GUARDS_MAX = 256 * 1024,
    ANNOUNCED_MS = 35 * 1000, /* A consumer that has lost its node sends a heartbeat within this. */
    OPERATION_SIZE_ABOUT = 64,
};

struct guard {
    struct map_node node;
    struct guard_key {
        uint64_t group;
        uint64_t topic;
        int64_t queue_id;
    } key;
    uint64_t index;     /* Of the reset. */
    uint64_t needed_ms; /* Monotonic: when it was last seen to be needed. */
    bool ended;
};

static uint64_t now_ms(const struct broker *broker)
{
    return clock_monotonic_ms(broker->ports->clock);
}

static struct guard_key key_of(const struct offset_commit *at)
{
    return (struct guard_key){map_hash(at->group), map_hash(at->topic), at->queue_id};
}

static struct guard *find(const struct broker *broker, const struct offset_commit *at)
{
    const struct guard_key key = key_of(at);
    struct map_node *node = map_find(&broker->reset_guards.by_queue, slice_of(&key, sizeof key));
    return node == NULL ? NULL : CONTAINER_OF(node, struct guard, node);
}

static void trim(struct map *guards, size_t count)
{
    while (guards->count > count) {
        struct map_node *node = map_first(guards);
        map_remove(guards, node);
        free(CONTAINER_OF(node, struct guard, node));
    }
}

void reset_guards_close(struct reset_guards *guards)
{
    trim(&guards->by_queue, 0);
    map_close(&guards->by_queue);
}

static struct guard *take(struct broker *broker, const struct offset_commit *at, uint64_t index)
{
    struct map *guards = &broker->reset_guards.by_queue;
    struct guard *guard = find(broker, at);
    if (guard == NULL) {
        trim(guards, GUARDS_MAX - 1);
        guard = mem_zalloc(sizeof *guard);
        guard->key = key_of(at);
        map_put(guards, &guard->node, slice_of(&guard->key, sizeof guard->key));
    }
    if (guard->index != index) {
        guard->index = index;
        guard->needed_ms = now_ms(broker);
        guard->ended = false;
    }
    return guard;
}

void reset_guard_end(struct broker *broker, const struct offset_commit *at, uint64_t index)
{
    struct guard *guard = find(broker, at);
    if (guard == NULL || guard->index != index || guard->ended) {
        return;
    }
    guard->ended = true;
    // Only the leader serves an LMQ. If the operation is lost, the other replicas see for
    // themselves.
    struct buf *entry;
    size_t size = OPERATION_SIZE_ABOUT + at->group.size + at->topic.size;
    if (machine_has(broker->machine, CAPABILITY_GUARD_ENDS) &&
        machine_queue_find(broker->machine, at->topic, at->queue_id) != NULL &&
        proposer_begin(&broker->proposer, size, &entry) == STATUS_OK) {
        entry_put_unguard(entry,
                          &(struct operation_unguard){at->group, at->topic, at->queue_id, index});
        proposer_add(&broker->proposer, &(struct waiter){0});
    }
}

void reset_guard_begin(struct broker *broker, const struct offset_commit *at)
{
    if (!broker_drives(broker) || !machine_has(broker->machine, CAPABILITY_LASTING_RESETS)) {
        return;
    }
    uint64_t index = machine_entry_index(broker->machine);
    (void)take(broker, at, index);
    uint64_t unsure_ms = u64_max(broker->led_since_ms, broker->reset_guards.link_lost_ms);
    if (channels_group(&broker->channels, MEMBER_CONSUMER, at->group) == NULL &&
        now_ms(broker) - unsure_ms >= ANNOUNCED_MS) {
        reset_guard_end(broker, at, index);
    }
}

bool reset_is_guarded(struct broker *broker, const struct offset_commit *at,
                      const struct offset_state *state)
{
    const struct offset_reset *reset = &state->reset;
    if (reset->index == 0 || reset->followed_index == RESET_UNGUARDED) {
        return false;
    }
    struct guard *guard = take(broker, at, reset->index);
    // A consumer that has not arrived at the target may be silent only because it is frozen.
    if (state->held) {
        guard->needed_ms = now_ms(broker);
    }
    // Only the leader sees every commit.
    if (broker_leads(broker) &&
        now_ms(broker) - u64_max(guard->needed_ms, broker->led_since_ms) >= RESET_GUARD_QUIET_MS) {
        reset_guard_end(broker, at, reset->index);
    }
    return !guard->ended;
}

void reset_guard_prolong(struct broker *broker, const struct offset_commit *at)
{
    struct guard *guard = find(broker, at);
    if (guard != NULL) {
        guard->needed_ms = now_ms(broker);
    }
}

void reset_guard_on_forwarded(struct broker *broker, const struct operation_commit *told)
{
    const struct offset_commit *at = &told->commit;
    if (machine_queue_find(broker->machine, at->topic, at->queue_id) == NULL) {
        return;
    }
    const struct offset_state state = machine_offset_state(broker->machine, at);
    if (reset_is_guarded(broker, at, &state) && told->follows < state.reset.index) {
        reset_guard_prolong(broker, at);
    }
}
