/* The nodes of the cache of paged rows: their order, their size and their eviction. */
#include "broker/machine/paged/paged_table.h"

#include <stdlib.h>

enum {
    CACHE_SIZE_FIRST = LIMITS_PICK(4 * 1024 * 1024, 1024),
    /* Estimated bytes per node for the allocator and a bucket of the map. */
    ALLOCATOR_OVERHEAD = 32,
};

static struct paged_node *node_new(uint8_t levels, struct slice key, uint8_t room)
{
    struct paged_node *node;
    node = mem_zalloc(sizeof *node + levels * sizeof node->links[0] + key.size + room);
    node->levels = levels;
    node->room = room;
    node->by_key.key = slice_of(memcpy(&node->links[levels], key.data, key.size), key.size);
    return node;
}

static bool has_own_value(const struct paged_node *node)
{
    return node->value_size > node->room;
}

static void node_free(struct paged_node *node)
{
    if (has_own_value(node)) {
        free(node->value);
    }
    free(node);
}

struct paged *paged_open(void)
{
    struct paged *paged = mem_zalloc(sizeof *paged);
    paged->head = node_new(PAGED_LEVELS_MAX, slice_text(""), 0);
    paged->head->content = NODE_ABSENT;
    paged->head->linked = true;
    list_init(&paged->clean);
    list_init(&paged->dirty);
    list_init(&paged->settling);
    list_init(&paged->ranges);
    list_init(&paged->fetches);
    paged->generation = 1;
    paged->clean_size_max = CACHE_SIZE_FIRST;
    return paged;
}

void paged_close(struct paged *paged)
{
    ASSERT(list_empty(&paged->fetches));
    MAP_FOREACH(at, &paged->nodes)
    {
        node_free(CONTAINER_OF(at, struct paged_node, by_key));
    }
    LIST_FOREACH(at, &paged->ranges)
    {
        free(CONTAINER_OF(at, struct paged_range, link));
    }
    map_close(&paged->nodes);
    free(paged->head);
    free(paged);
}

size_t paged_node_size(const struct paged_node *node)
{
    return sizeof *node + node->levels * sizeof node->links[0] + node->by_key.key.size +
           node->room + (has_own_value(node) ? node->value_size : 0) + ALLOCATOR_OVERHEAD;
}

/* --- Lists by age ------------------------------------------------------------------------- */

static bool is_evictable(const struct paged_node *node)
{
    return node->state == NODE_CLEAN && node->pins == 0;
}

static void age_leave(struct paged *paged, struct paged_node *node)
{
    paged->clean_size -= is_evictable(node) ? paged_node_size(node) : 0;
    list_remove(&node->age);
}

static void age_enter(struct paged *paged, struct paged_node *node)
{
    if (is_evictable(node)) {
        paged->clean_size += paged_node_size(node);
        list_append(&paged->clean, &node->age);
    } else if (node->state == NODE_DIRTY) {
        list_append(&paged->dirty, &node->age);
    } else if (node->state == NODE_SETTLING) {
        list_append(&paged->settling, &node->age);
    }
}

void paged_node_move(struct paged *paged, struct paged_node *node, enum node_state state)
{
    age_leave(paged, node);
    node->state = (uint8_t)state;
    age_enter(paged, node);
}

void paged_node_touch(struct paged *paged, struct paged_node *node)
{
    if (node != paged->head && is_evictable(node)) {
        list_remove(&node->age);
        list_append(&paged->clean, &node->age);
    }
}

void paged_node_pin(struct paged *paged, struct paged_node *node)
{
    if (is_evictable(node)) {
        age_leave(paged, node);
    }
    node->pins++;
}

void paged_node_unpin(struct paged *paged, struct paged_node *node)
{
    ASSERT(node->pins > 0);
    node->pins--;
    if (is_evictable(node)) {
        age_enter(paged, node);
    }
    paged_node_tidy(node);
}

/* --- Nodes -------------------------------------------------------------------------------- */

struct paged_node *paged_node_find(const struct paged *paged, struct slice key)
{
    struct map_node *found = map_find(&paged->nodes, key);
    return found == NULL ? NULL : CONTAINER_OF(found, struct paged_node, by_key);
}

struct paged_node *paged_node_get(struct paged *paged, struct slice key)
{
    return paged_node_get_sized(paged, key, 0);
}

struct paged_node *paged_node_get_sized(struct paged *paged, struct slice key, size_t size)
{
    struct paged_node *node = paged_node_find(paged, key);
    if (node != NULL) {
        return node;
    }
    ASSERT(key.size > 0 && key.size <= KEY_BYTES_MAX);
    uint8_t levels = 1;
    for (uint64_t bits = map_hash(key) >> 32; levels < PAGED_LEVELS_MAX && bits % 4 == 0;
         bits /= 4) {
        levels++;
    }
    node = node_new(levels, key, size <= UINT8_MAX ? (uint8_t)size : 0);
    map_put(&paged->nodes, &node->by_key, node->by_key.key);
    paged->size += paged_node_size(node);
    age_enter(paged, node);
    return node;
}

void paged_node_set(struct paged *paged, struct paged_node *node, const struct slice *value)
{
    size_t size = value == NULL ? 0 : value->size;
    size_t before = paged_node_size(node);
    uint8_t *to = size > node->room ? mem_alloc(size)
                                    : (uint8_t *)&node->links[node->levels] + node->by_key.key.size;
    ASSERT(size <= UINT32_MAX);
    if (size > 0) {
        // The new value may overlap the old one, from which it can be borrowed.
        memmove(to, value->data, size);
    }
    if (has_own_value(node)) {
        free(node->value);
    }
    node->value = to;
    node->value_size = (uint32_t)size;
    paged->size = paged->size - before + paged_node_size(node);
    if (is_evictable(node)) {
        paged->clean_size = paged->clean_size - before + paged_node_size(node);
    }
    node->content = value == NULL ? NODE_ABSENT : NODE_PRESENT;
    if (value != NULL) {
        paged_node_link(paged, node);
    }
}

/* --- Order -------------------------------------------------------------------------------- */

static void seek(const struct paged *paged, struct slice key,
                 struct paged_node *floors[PAGED_LEVELS_MAX])
{
    struct paged_node *at = paged->head;
    const struct paged_node *above = NULL;
    for (size_t level = PAGED_LEVELS_MAX; level-- > 0;) {
        for (struct paged_node *next; (next = at->links[level].next) != above; at = next) {
            // Most of the time goes to cache misses, so both possible steps are begun early.
            __builtin_prefetch(next->links[level].next);
            __builtin_prefetch(at->links[level - (level > 0)].next);
            if (slice_compare(next->by_key.key, key) > 0) {
                above = next;
                break;
            }
        }
        floors[level] = at;
    }
}

struct paged_node *paged_node_floor(const struct paged *paged, struct slice key)
{
    struct paged_node *floors[PAGED_LEVELS_MAX];
    struct paged_node *node = paged_node_find(paged, key);
    if (node != NULL && node->linked) {
        return node;
    }
    seek(paged, key, floors);
    return floors[0];
}

void paged_node_link(struct paged *paged, struct paged_node *node)
{
    struct paged_node *floors[PAGED_LEVELS_MAX];
    if (node->linked) {
        return;
    }
    seek(paged, node->by_key.key, floors);
    for (size_t level = 0; level < node->levels; level++) {
        struct paged_node *next = floors[level]->links[level].next;
        node->links[level].previous = floors[level];
        node->links[level].next = next;
        floors[level]->links[level].next = node;
        if (next != NULL) {
            next->links[level].previous = node;
        }
    }
    node->linked = true;
    node->gap_empty = floors[0]->gap_empty;
    if (node->gap_empty && node->content == NODE_UNKNOWN) {
        node->content = NODE_ABSENT;
    }
}

static void node_unlink(struct paged_node *node)
{
    struct paged_node *before = node->links[0].previous;
    before->gap_empty = before->gap_empty && node->gap_empty && node->content == NODE_ABSENT;
    for (size_t level = 0; level < node->levels; level++) {
        struct paged_node *next = node->links[level].next;
        node->links[level].previous->links[level].next = next;
        if (next != NULL) {
            next->links[level].previous = node->links[level].previous;
        }
    }
    node->linked = false;
}

void paged_node_tidy(struct paged_node *node)
{
    if (node->linked && node->content != NODE_PRESENT && node->pins == 0 &&
        node->gap_empty == node->links[0].previous->gap_empty &&
        (node->content == NODE_ABSENT || !node->gap_empty)) {
        node_unlink(node);
    }
}

/* --- Eviction ----------------------------------------------------------------------------- */

static void evict(struct paged *paged, struct paged_node *node)
{
    ASSERT(is_evictable(node));
    if (node->linked) {
        node_unlink(node);
    }
    age_leave(paged, node);
    paged->size -= paged_node_size(node);
    map_remove(&paged->nodes, &node->by_key);
    node_free(node);
}

void paged_trim(struct paged *paged)
{
    while (paged->clean_size > paged->clean_size_max && !paged->applying) {
        evict(paged, CONTAINER_OF(paged->clean.next, struct paged_node, age));
    }
}

void paged_settle(struct paged *paged, uint64_t generation)
{
    while (!list_empty(&paged->settling) && !paged->applying) {
        struct paged_node *node = CONTAINER_OF(paged->settling.next, struct paged_node, age);
        if (node->generation > generation) {
            break;
        }
        paged_node_move(paged, node, NODE_CLEAN);
        if (!node->linked && node->pins == 0) {
            evict(paged, node); // Evict a deleted row at once, because it is rarely read again.
        }
    }
    LIST_FOREACH(at, &paged->ranges)
    {
        struct paged_range *range = CONTAINER_OF(at, struct paged_range, link);
        if (range->generation > generation) {
            break;
        }
        list_remove(&range->link);
        free(range);
    }
    paged_trim(paged);
}

void paged_set_cache_size(struct machine *machine, size_t size)
{
    machine->paged->clean_size_max = size;
    paged_trim(machine->paged);
}

size_t paged_resident_size(const struct machine *machine)
{
    return machine->paged->size;
}
