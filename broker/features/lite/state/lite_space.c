/* Counts the lite queues and entries of each parent topic, in one struct lite_space per topic. */
#include "broker/features/lite/state/lite_internal.h"
#include "common/remoting/diagnosis/bounds.h"

#include <stdlib.h>

enum { SHORT_VALUE_SIZE = 16, VALUE_SIZE = 24, ROW_OVERHEAD = 64 };

static struct lite_space *space_find(const struct machine *machine, struct slice topic)
{
    struct map_node *node = map_find(&machine->lite->spaces, topic);
    return node == NULL ? NULL : CONTAINER_OF(node, struct lite_space, node);
}

static struct lite_space *space_new(struct machine *machine, struct slice topic)
{
    struct lite_space *space = mem_zalloc(sizeof *space);
    bool fits = name_set(&space->topic, topic);
    ASSERT(fits);
    map_put(&machine->lite->spaces, &space->node, name_slice(&space->topic));
    return space;
}

static struct key space_key(const struct lite_space *space)
{
    struct key key = key_family_first(KEY_LITE_RESIDENT);
    key.bytes[1] = LITE_ROW_SPACE;
    memcpy(key.bytes + 2, space->topic.text, space->topic.size);
    key.size = 2 + (uint32_t)space->topic.size;
    return key;
}

static struct slice space_value(const struct lite_space *space, uint8_t value[VALUE_SIZE])
{
    le64_put(value, space->queues);
    le64_put(value + 8, space->entries);
    le64_put(value + 16, space->emptied);
    return slice_of(value, space->emptied == 0 ? SHORT_VALUE_SIZE : VALUE_SIZE);
}

struct lite_totals lite_totals(const struct machine *machine)
{
    const struct lite_state *lite = machine->lite;
    return (struct lite_totals){lite->queues - lite->emptied, lite->entries,
                                lite->subscriptions.count};
}

void lite_state_bounds(const struct machine *machine, struct bounds *bounds)
{
    const struct lite_state *lite = machine->lite;
    bounds->of[BOUND_LITE_SUBSCRIPTIONS] =
        (struct bound_use){lite->subscriptions.count, LITE_SUBSCRIPTIONS_MAX};
    bounds->of[BOUND_LITE_CLIENTS] = (struct bound_use){lite->clients.count, LITE_CLIENTS_MAX};
}

bool lite_has_lmqs(const struct machine *machine)
{
    return lite_space_find(machine, slice_text("")) != NULL;
}

const struct map *lite_spaces(const struct machine *machine)
{
    return &machine->lite->spaces;
}

const struct lite_space *lite_space_find(const struct machine *machine, struct slice topic)
{
    return space_find(machine, topic);
}

void lite_space_count(struct machine *machine, struct slice topic, int64_t queues, int64_t entries)
{
    struct lite_space *space = space_find(machine, topic);
    space = space == NULL ? space_new(machine, topic) : space;
    ASSERT((int64_t)space->queues + queues >= 0 && (int64_t)space->entries + entries >= 0);
    space->queues += (uint64_t)queues;
    space->entries += (uint64_t)entries;
    machine->lite->queues += (uint64_t)queues;
    machine->lite->entries += (uint64_t)entries;
    if (!list_linked(&space->dirty)) {
        list_append(&machine->lite->spaces_dirty, &space->dirty);
        machine->dirty_size += ROW_OVERHEAD;
    }
    if (space->queues == 0) {
        ASSERT(space->entries == 0 && space->emptied == 0);
        struct key key = space_key(space);
        kv_batch_delete(machine->deletes, key_slice(&key));
        list_remove(&space->dirty);
        map_remove(&machine->lite->spaces, &space->node);
        free(space);
    }
}

void lite_space_count_emptied(struct machine *machine, struct slice topic, int64_t step)
{
    struct lite_space *space = space_find(machine, topic);
    ASSERT(space != NULL && space->emptied + (uint64_t)step <= space->queues);
    space->emptied += (uint64_t)step;
    machine->lite->emptied += (uint64_t)step;
    lite_space_count(machine, topic, 0, 0);
}

enum status lite_space_load(struct machine *machine, struct slice topic, struct slice value)
{
    if ((value.size != SHORT_VALUE_SIZE && value.size != VALUE_SIZE) || le64_get(value.data) == 0 ||
        topic.size > TOPIC_NAME_MAX || memchr(topic.data, 0, topic.size) != NULL) {
        return STATUS_CORRUPT;
    }
    struct lite_space *space = space_new(machine, topic);
    space->queues = le64_get(value.data);
    space->entries = le64_get(value.data + 8);
    space->emptied = value.size == VALUE_SIZE ? le64_get(value.data + 16) : 0;
    machine->lite->emptied += space->emptied;
    machine->lite->queues += space->queues;
    machine->lite->entries += space->entries;
    return STATUS_OK;
}

void lite_checkpoint(struct machine *machine, struct kv_batch *batch)
{
    uint8_t value[VALUE_SIZE];
    for (struct list *node; (node = list_pop(&machine->lite->spaces_dirty)) != NULL;) {
        const struct lite_space *space = CONTAINER_OF(node, struct lite_space, dirty);
        struct key key = space_key(space);
        kv_batch_put(batch, key_slice(&key), space_value(space, value));
    }
}

uint64_t lite_spaces_hash(const struct machine *machine)
{
    uint64_t hash = 0;
    uint8_t value[VALUE_SIZE];
    MAP_FOREACH(node, &machine->lite->spaces)
    {
        const struct lite_space *space = CONTAINER_OF(node, struct lite_space, node);
        struct key key = space_key(space);
        hash += machine_item_hash(KEY_LITE_RESIDENT, key_slice(&key), space_value(space, value));
    }
    return hash;
}
