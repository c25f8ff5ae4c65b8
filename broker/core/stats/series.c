#include "broker/core/stats/series.h"

#include "common/base/name.h"

#include <stdlib.h>

enum { KEY_HEADER = 2, KEY_MAX = KEY_HEADER + 2 * NAME_MAX_SIZE };

struct series_entry {
    struct map_node node;
    struct series_row row;
    uint8_t key[]; /* One byte each for the sizes of the group and topic names, then both names. */
};

static struct slice key_of(struct slice group, struct slice topic, uint8_t key[KEY_MAX])
{
    ASSERT(group.size <= NAME_MAX_SIZE && topic.size <= NAME_MAX_SIZE);
    key[0] = (uint8_t)group.size;
    key[1] = (uint8_t)topic.size;
    if (group.size > 0) {
        memcpy(key + KEY_HEADER, group.data, group.size);
    }
    if (topic.size > 0) {
        memcpy(key + KEY_HEADER + group.size, topic.data, topic.size);
    }
    return slice_of(key, KEY_HEADER + group.size + topic.size);
}

static size_t read_key(const uint8_t *key, struct series_row *row)
{
    row->group = slice_of(key + KEY_HEADER, key[0]);
    row->topic = slice_of(key + KEY_HEADER + key[0], key[1]);
    return KEY_HEADER + row->group.size + row->topic.size;
}

static struct slice other_unless_empty(struct slice name)
{
    return name.size == 0 ? name : slice_text(SERIES_OTHER);
}

uint64_t *series_values(struct series *series, struct slice group, struct slice topic)
{
    struct series_entry *entry = series->last;
    if (entry != NULL && slice_equals(entry->row.topic, topic) &&
        slice_equals(entry->row.group, group)) {
        return entry->row.values;
    }
    uint8_t bytes[KEY_MAX];
    struct slice key = key_of(group, topic, bytes);
    struct map_node *node = map_find(&series->rows, key);
    if (node == NULL && series->rows.count >= series->max) {
        key = key_of(other_unless_empty(group), other_unless_empty(topic), bytes);
        node = map_find(&series->rows, key);
    }
    if (node != NULL) {
        entry = CONTAINER_OF(node, struct series_entry, node);
    } else {
        entry = mem_zalloc(sizeof *entry + key.size);
        memcpy(entry->key, key.data, key.size);
        read_key(entry->key, &entry->row);
        map_put(&series->rows, &entry->node, slice_of(entry->key, key.size));
    }
    series->last = entry;
    return entry->row.values;
}

static void remove_entry(struct series *series, struct map_node *node)
{
    series->last = NULL;
    map_remove(&series->rows, node);
    free(CONTAINER_OF(node, struct series_entry, node));
}

void series_clear(struct series *series)
{
    for (struct map_node *node; (node = map_first(&series->rows)) != NULL;) {
        remove_entry(series, node);
    }
    map_close(&series->rows);
    *series = (struct series){.max = series->max};
}

void series_prune(struct series *series, bool (*keep)(void *context, const struct series_row *row),
                  void *context)
{
    MAP_FOREACH(node, &series->rows)
    {
        const struct series_row *row = &CONTAINER_OF(node, struct series_entry, node)->row;
        if (!slice_equals_text(row->group, SERIES_OTHER) &&
            !slice_equals_text(row->topic, SERIES_OTHER) && !keep(context, row)) {
            remove_entry(series, node);
        }
    }
}

void series_pack(const struct series *series, struct buf *out)
{
    MAP_FOREACH(node, &series->rows)
    {
        const struct series_row *row = &CONTAINER_OF(node, struct series_entry, node)->row;
        buf_put_slice(out, node->key);
        buf_put(out, row->values, sizeof row->values);
    }
}

bool series_next(struct slice *packed, struct series_row *row)
{
    if (packed->size == 0) {
        return false;
    }
    size_t size = read_key(packed->data, row);
    memcpy(row->values, packed->data + size, sizeof row->values);
    *packed = slice_from(*packed, size + sizeof row->values);
    return true;
}
