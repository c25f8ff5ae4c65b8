/* Loads and hashes the state about history packs that is kept in memory. */
#include "broker/features/tiering/state/pack_table.h"
#include "broker/machine/machine_internal.h"

enum { ROW_KEY_SIZE = 10, QUEUE_KEY_SIZE = ROW_KEY_SIZE + 4 };

enum status history_state_load(struct machine *machine, struct slice key, struct slice value)
{
    if (key.size < ROW_KEY_SIZE ||
        key.size != (key.data[1] == HISTORY_ROW_QUEUE ? QUEUE_KEY_SIZE : ROW_KEY_SIZE)) {
        return STATUS_CORRUPT;
    }
    struct topic *topic = topic_by_id(machine, be64_get(key.data + 2));
    switch (key.data[1]) {
    case HISTORY_ROW_HEAD:
        return history_head_load(machine, value);
    case HISTORY_ROW_PACK:
        return pack_load(machine, value);
    case HISTORY_ROW_TOPIC:
        return topic == NULL ? STATUS_CORRUPT : topic_history_load(machine, topic, value);
    case HISTORY_ROW_QUEUE: {
        uint32_t id = be32_get(key.data + ROW_KEY_SIZE);
        return topic == NULL || id >= topic->queue_count
                   ? STATUS_CORRUPT
                   : queue_history_load(&topic->queues[id], value);
    }
    default:
        return STATUS_CORRUPT;
    }
}

uint64_t history_state_hash(const struct machine *machine)
{
    uint64_t hash = packs_hash(machine);
    MAP_FOREACH(node, &machine->topics)
    {
        hash += topic_history_hash(CONTAINER_OF(node, struct topic, node));
    }
    return hash;
}
