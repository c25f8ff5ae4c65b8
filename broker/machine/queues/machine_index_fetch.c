/* Loads queue index entries that are not in memory. The loop records each miss, and another thread
 * reads the store. An entry never changes and topic ids are never reused, so a loaded entry cannot
 * become stale. */
#include "broker/machine/machine_internal.h"

#include <stdlib.h>

/* The most misses that one run loads, so that a request over thousands of queues does not hold up
 * the others. */
enum { RUN_MISSES_MAX = LIMITS_PICK(16, 2) };

struct miss {
    struct map_node node;
    struct list link; /* In the fetch's `wanted` list, and then in its `loaded` list. */
    struct index_place place;
    enum status status;       /* STATUS_BUSY until the entries are loaded. */
    struct index_chunk chunk; /* Holds data only between index_fetch_run() and index_fetch_end(). */
    uint32_t count;
    struct index_entry entries[];
};

struct index_fetch {
    struct kv *kv;
    struct map misses; /* struct miss, keyed by its index_place. */
    struct list wanted;
    struct list loaded;
    size_t size;
};

/* Chunk keys sort by falling offset, so the first key from this offset on belongs to the chunk that
 * begins at or before the offset. */
enum status index_chunk_read(struct kv *kv, const struct index_place *place,
                             struct index_chunk *chunk)
{
    uint64_t topic_id = place->topic_id;
    int32_t queue_id = (int32_t)place->queue_id;
    struct key from = key_index(topic_id, queue_id, place->offset);
    struct key to = key_index_queue_end(topic_id, queue_id);
    struct kv_iterator *iterator = kv_iterate(kv, key_slice(&from), key_slice(&to));
    struct slice key;
    struct slice value;
    buf_clear(&chunk->entries);
    if (kv_iterator_next(iterator, &key, &value) &&
        key_index_parse(key, &topic_id, &queue_id, &chunk->first)) {
        buf_put_slice(&chunk->entries, value);
    }
    enum status status = kv_iterator_close(iterator);
    struct index_page page;
    if (status == STATUS_OK && page_reference_decode(buf_slice(&chunk->entries), &page)) {
        buf_clear(&chunk->entries);
        status = index_page_get(kv, &page, &chunk->entries);
    }
    size_t count = chunk->entries.size / INDEX_ENTRY_SIZE;
    bool has = count > 0 && count <= CHUNK_ENTRIES_MAX &&
               chunk->entries.size % INDEX_ENTRY_SIZE == 0 &&
               place->offset < chunk->first + (int64_t)count;
    return status == STATUS_OK && !has ? STATUS_NOT_FOUND : status;
}

struct index_scope *machine_index_scope(struct machine *machine, struct index_scope *scope)
{
    struct index_scope *previous = machine->index_scope;
    machine->index_scope = scope;
    return previous;
}

enum status machine_index_status(const struct machine *machine)
{
    ASSERT(machine->index_scope != NULL);
    return machine->index_scope->status;
}

static struct miss *miss_get(struct machine *machine, const struct index_place *place,
                             uint32_t count)
{
    struct index_fetch *fetch = machine->index_scope->fetch;
    if (fetch == NULL) {
        fetch = machine->index_scope->fetch = mem_zalloc(sizeof *fetch);
        fetch->kv = machine->kv;
        list_init(&fetch->wanted);
        list_init(&fetch->loaded);
    }
    struct map_node *node = map_find(&fetch->misses, slice_of(place, sizeof *place));
    if (node != NULL) {
        return CONTAINER_OF(node, struct miss, node);
    }
    size_t size = sizeof(struct miss) + count * sizeof(struct index_entry);
    struct miss *miss = mem_zalloc(size);
    miss->place = *place;
    miss->status = STATUS_BUSY;
    miss->count = count;
    map_put(&fetch->misses, &miss->node, slice_of(&miss->place, sizeof miss->place));
    list_append(&fetch->wanted, &miss->link);
    fetch->size += size;
    return miss;
}

enum status index_scope_read(struct machine *machine, const struct index_place *place,
                             struct index_entry *entries, uint32_t *count)
{
    struct index_scope *scope = machine->index_scope;
    const struct miss *miss = miss_get(machine, place, *count);
    if (miss->status != STATUS_OK) {
        bool refused = miss->status == STATUS_BUSY && scope->refusal != STATUS_OK;
        enum status status = refused ? scope->refusal : miss->status;
        scope->status = scope->status == STATUS_BUSY ? STATUS_BUSY : status;
        *count = 0;
        return status;
    }
    *count = *count < miss->count ? *count : miss->count;
    memcpy(entries, miss->entries, *count * sizeof *entries);
    return STATUS_OK;
}

void index_fetch_run(struct index_fetch *fetch)
{
    for (unsigned i = 0; i < RUN_MISSES_MAX && !list_empty(&fetch->wanted); i++) {
        struct miss *miss = CONTAINER_OF(list_pop(&fetch->wanted), struct miss, link);
        miss->status = index_chunk_read(fetch->kv, &miss->place, &miss->chunk);
        list_append(&fetch->loaded, &miss->link);
    }
}

static void miss_resolve(struct machine *machine, struct miss *miss)
{
    const struct index_place *place = &miss->place;
    struct topic *topic = topic_by_id(machine, place->topic_id);
    if (topic == NULL || place->offset < queue_local_first(&topic->queues[place->queue_id])) {
        // The entry was deleted during the read, so no request will ask for it again.
        miss->status = STATUS_NOT_FOUND;
    } else if (miss->status == STATUS_NOT_FOUND) {
        miss->status = machine_note_damage(machine);
    } else if (miss->status == STATUS_OK) {
        struct slice rest = index_chunk_from(&miss->chunk, place->offset);
        uint32_t available = (uint32_t)(rest.size / INDEX_ENTRY_SIZE);
        miss->count = miss->count < available ? miss->count : available;
        for (uint32_t i = 0; i < miss->count; i++) {
            index_entry_decode(rest.data + i * INDEX_ENTRY_SIZE, &miss->entries[i]);
        }
        queue_index_cache(machine, &topic->queues[place->queue_id], place->offset, &miss->chunk);
    }
    buf_close(&miss->chunk.entries);
}

bool index_fetch_end(struct machine *machine, struct index_fetch *fetch)
{
    for (struct list *link; (link = list_pop(&fetch->loaded)) != NULL;) {
        miss_resolve(machine, CONTAINER_OF(link, struct miss, link));
    }
    return !list_empty(&fetch->wanted);
}

size_t index_fetch_size(const struct index_fetch *fetch)
{
    return sizeof *fetch + fetch->size;
}

void index_fetch_free(struct index_fetch *fetch)
{
    if (fetch == NULL) {
        return;
    }
    ASSERT(list_empty(&fetch->loaded));
    MAP_FOREACH(node, &fetch->misses)
    {
        free(CONTAINER_OF(node, struct miss, node));
    }
    map_close(&fetch->misses);
    free(fetch);
}
