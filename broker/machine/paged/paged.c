/* Reads and writes of paged rows, and their checkpoints. */
#include "broker/machine/paged/paged_table.h"

static bool is_paged(struct slice key)
{
    return key.size > 0 && memchr(PAGED_FAMILIES, key.data[0], sizeof PAGED_FAMILIES - 1) != NULL;
}

static void key_copy(struct key *key, struct slice from)
{
    ASSERT(from.size > 0 && from.size <= KEY_BYTES_MAX);
    memcpy(key->bytes, from.data, from.size);
    key->size = (uint32_t)from.size;
}

/* --- Reading ------------------------------------------------------------------------------ */

/* Looks a row up in memory. Returns STATUS_BUSY if the store has to be read. */
static enum status get_resident(struct paged *paged, struct slice key, struct slice *value)
{
    struct paged_node *node = paged_node_find(paged, key);
    if (node != NULL && node->content != NODE_UNKNOWN) {
        paged_node_touch(paged, node);
        *value = slice_of(node->value, node->value_size);
        return node->content == NODE_PRESENT ? STATUS_OK : STATUS_NOT_FOUND;
    }
    struct paged_node *floor = paged_node_floor(paged, key);
    return floor != node && floor->gap_empty ? STATUS_NOT_FOUND : STATUS_BUSY;
}

enum status paged_get(const struct machine *machine, struct slice key, struct slice *value)
{
    ASSERT(is_paged(key));
    enum status status = get_resident(machine->paged, key, value);
    if (status != STATUS_BUSY) {
        return status;
    }
    status = paged_miss(machine, key, slice_of(NULL, 0), 1);
    if (status != STATUS_OK) {
        return status;
    }
    return get_resident(machine->paged, key, value);
}

enum status paged_get_at(const struct machine *machine, struct slice key, uint64_t position,
                         struct slice *value)
{
    if (!machine->paged->applying || position < machine->entry_position) {
        return paged_get(machine, key, value);
    }
    return get_resident(machine->paged, key, value) == STATUS_OK ? STATUS_OK : STATUS_NOT_FOUND;
}

void paged_walk_begin(struct paged_walk *walk, const struct machine *machine, struct slice from,
                      struct slice to, uint32_t ahead)
{
    ASSERT(is_paged(from) && ahead > 0);
    walk->machine = machine;
    key_copy(&walk->at, from);
    key_copy(&walk->to, to);
    walk->past = false;
    walk->ahead = ahead;
}

/* Advances the walk to the next row in memory. Returns STATUS_BUSY at the first key for which the
 * store has to be read. */
static enum status walk_resident(struct paged_walk *walk, struct paged_node **row)
{
    struct paged *paged = walk->machine->paged;
    if (slice_compare(key_slice(&walk->at), key_slice(&walk->to)) >= 0) {
        return STATUS_NOT_FOUND;
    }
    struct paged_node *node = paged_node_floor(paged, key_slice(&walk->at));
    bool wanted = !walk->past && slice_equals(node->by_key.key, key_slice(&walk->at));
    for (;; wanted = true) {
        paged_node_touch(paged, node);
        if (wanted && node->content != NODE_ABSENT) {
            *row = node;
            walk->past = node->content == NODE_PRESENT;
            return walk->past ? STATUS_OK : STATUS_BUSY;
        }
        if (!node->gap_empty) {
            return STATUS_BUSY;
        }
        node = node->links[0].next;
        if (node == NULL) {
            return STATUS_NOT_FOUND;
        }
        if (slice_compare(node->by_key.key, key_slice(&walk->to)) >= 0) {
            // Touch the node that ends the range too: evicting it would make the range unknown.
            paged_node_touch(paged, node);
            return STATUS_NOT_FOUND;
        }
        key_copy(&walk->at, node->by_key.key);
        walk->past = false;
    }
}

enum status paged_walk_next(struct paged_walk *walk, struct slice *key, struct slice *value)
{
    struct paged_node *row;
    enum status status;
    while ((status = walk_resident(walk, &row)) == STATUS_BUSY) {
        // Load one extra row, because the first may be the one that the walk has already returned.
        status =
            paged_miss(walk->machine, key_slice(&walk->at), key_slice(&walk->to), walk->ahead + 1);
        if (status != STATUS_OK) {
            return status;
        }
    }
    if (status == STATUS_OK) {
        *key = row->by_key.key;
        *value = slice_of(row->value, row->value_size);
    }
    return status;
}

/* --- Writing ------------------------------------------------------------------------------ */

static void change(struct machine *machine, struct paged_node *node, const struct slice *value)
{
    struct paged *paged = machine->paged;
    ASSERT(machine_has(machine, CAPABILITY_PAGED_ROWS) && is_paged(node->by_key.key));
    size_t counted = node->state == NODE_DIRTY ? paged_node_size(node) : 0;
    paged_node_set(paged, node, value);
    paged_node_tidy(node);
    if (node->state != NODE_DIRTY) {
        paged_node_move(paged, node, NODE_DIRTY);
        node->generation = paged->generation;
    }
    size_t size = paged_node_size(node);
    machine->dirty_size += size > counted ? size - counted : 0;
}

void paged_put(struct machine *machine, struct slice key, struct slice value)
{
    change(machine, paged_node_get_sized(machine->paged, key, value.size), &value);
}

void paged_add(struct machine *machine, struct slice key, struct slice value)
{
    struct paged_node *node = paged_node_get_sized(machine->paged, key, value.size);
    ASSERT(node->content != NODE_PRESENT);
    node->unstored = node->unstored || node->state != NODE_DIRTY;
    change(machine, node, &value);
}

void paged_delete(struct machine *machine, struct slice key)
{
    change(machine, paged_node_get(machine->paged, key), NULL);
}

void paged_delete_range(struct machine *machine, struct slice from, struct slice to)
{
    struct paged *paged = machine->paged;
    ASSERT(is_paged(from) && slice_compare(from, to) < 0);
    struct paged_range *range = mem_zalloc(sizeof *range);
    range->generation = paged->generation;
    key_copy(&range->from, from);
    key_copy(&range->to, to);
    list_append(&paged->ranges, &range->link);
    kv_batch_delete_range(machine->deletes, from, to);
    machine->dirty_size += sizeof *range;

    struct paged_node *node = paged_node_get(paged, key_slice(&range->from));
    struct paged_node *end = paged_node_get(paged, key_slice(&range->to));
    paged_node_link(paged, node);
    paged_node_link(paged, end);
    for (struct paged_node *next; node != end; node = next) {
        next = node->links[0].next;
        paged_node_set(paged, node, NULL);
        node->unstored = true;
        node->gap_empty = true;
        paged_node_tidy(node);
    }
}

/* --- Apply and checkpoints ---------------------------------------------------------------- */

void paged_know_empty(struct paged *paged)
{
    ASSERT(paged->nodes.count == 0);
    paged->head->gap_empty = true;
}

void paged_apply_begin(struct paged *paged)
{
    paged->applying = true;
}

void paged_apply_end(struct paged *paged)
{
    paged->applying = false;
    paged_trim(paged);
}

void paged_checkpoint(struct paged *paged, struct kv_batch *batch)
{
    while (!list_empty(&paged->dirty)) {
        struct paged_node *node = CONTAINER_OF(paged->dirty.next, struct paged_node, age);
        if (node->content == NODE_PRESENT) {
            kv_batch_put(batch, node->by_key.key, slice_of(node->value, node->value_size));
        } else if (!node->unstored) {
            kv_batch_delete(batch, node->by_key.key);
        }
        node->unstored = node->content != NODE_PRESENT;
        paged_node_move(paged, node, NODE_SETTLING);
    }
    paged->generation++;
}

void paged_checkpoint_written(struct paged *paged)
{
    paged->written = paged->generation - 1;
    paged_fetches_settle(paged);
}
