/* Connects the lite queues to the state machine: open, close, load, hash, prefetch of rows, and
 * deletion of topics and consumer groups. */
#include "broker/features/lite/state/lite_internal.h"

#include <stdlib.h>

struct lite_state *lite_open(void)
{
    struct lite_state *lite = mem_zalloc(sizeof *lite);
    list_init(&lite->spaces_dirty);
    list_init(&lite->feeds_dirty);
    list_init(&lite->woken);
    return lite;
}

void lite_close(struct machine *machine)
{
    struct lite_state *lite = machine->lite;
    lite_subscriptions_close(lite);
    lmq_feeds_close(lite);
    MAP_FOREACH(node, &lite->spaces)
    {
        free(CONTAINER_OF(node, struct lite_space, node));
    }
    map_close(&lite->spaces);
    free(lite);
}

void lite_foresee(const struct machine *machine, const struct operation *operation)
{
    const struct operation_lite *lite = &operation->lite;
    struct lite_place place = {lite->topic, lite->names};
    struct lite_queue queue;
    struct lite_cursor cursor;
    enum status status = STATUS_OK;
    if (operation->type == OPERATION_LITE_MESSAGE) {
        lite_queues_foresee(machine, lite->topic, lite->names);
    } else if (operation->type == OPERATION_LITE_SWEEP) {
        lite_sweep_foresee(machine, place);
    } else {
        status = lite_cursor_read(machine, place, lite->group, &queue, &cursor);
    }
    // This read only prefetches, and the current index_scope has recorded any cache miss.
    (void)status;
}

void lite_delete_topic(struct machine *machine, struct topic *deleted)
{
    struct slice topic = name_slice(&deleted->name);
    const struct lite_space *space = lite_space_find(machine, topic);
    if (space != NULL) {
        lite_rows_delete(machine, topic);
        lite_space_count_emptied(machine, topic, -(int64_t)space->emptied);
        lite_space_count(machine, topic, -(int64_t)space->queues, -(int64_t)space->entries);
    }
    lite_clients_delete(machine, topic, slice_text(""));
}

void lite_delete_group(struct machine *machine, const struct operation *deletion)
{
    struct slice group = deletion->group_delete.name;
    lite_clients_delete(machine, slice_text(""), group);
}

enum status lite_load(struct machine *machine, struct slice key, struct slice value)
{
    uint8_t kind = key.size < 2 ? 0 : key.data[1];
    if (kind == LITE_ROW_SPACE) {
        return lite_space_load(machine, slice_from(key, 2), value);
    }
    return kind == LITE_ROW_SUBSCRIPTION
               ? lite_subscription_load(machine, slice_from(key, 2), value)
               : STATUS_CORRUPT;
}

uint64_t lite_hash(const struct machine *machine)
{
    return lite_spaces_hash(machine) + lite_subscriptions_hash(machine);
}
