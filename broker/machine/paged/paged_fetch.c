/* Loads paged rows that are not in memory. The loop records each miss in a fetch, and another
 * thread reads the store. */
#include "broker/machine/paged/paged_table.h"

#include <stdatomic.h>
#include <stdlib.h>

enum {
    /* Limits on one paged_fetch_run(), so that a large fetch does not hold up the others. */
    RUN_MISSES_MAX = LIMITS_PICK(4096, 3),
    RUN_SIZE_MAX = LIMITS_PICK(2 * 1024 * 1024, 512),
};

struct miss {
    struct list link; /* In the fetch's `wanted` list, and then in its `loaded` list. */
    struct slice from;
    struct slice to; /* The end of the range to load; empty to load only the row `from`. */
    uint32_t ahead;
    enum status status;
    bool whole; /* `rows` holds all rows of the range. */
    /* For a range, each row as u32 size and key, u32 size and value. For a single row, only its
     * value. */
    struct buf rows;
    uint8_t keys[];
};

struct paged_fetch {
    struct list link;
    struct paged *paged;
    struct kv *kv;
    /* True from the start of paged_fetch_run() until the loop has taken its results. */
    atomic_bool running;
    /* The store had at least this checkpoint when the fetch's current run began. */
    uint64_t generation;
    enum status error;
    struct list wanted;
    struct list loaded;
    struct buf pinned; /* An array of pointers to the nodes that this fetch keeps from eviction. */
    size_t size;
};

static struct paged_fetch *fetch_new(const struct machine *machine)
{
    struct paged_fetch *fetch = mem_zalloc(sizeof *fetch);
    fetch->paged = machine->paged;
    fetch->kv = machine->kv;
    fetch->generation = machine->paged->written;
    list_init(&fetch->wanted);
    list_init(&fetch->loaded);
    list_append(&machine->paged->fetches, &fetch->link);
    return fetch;
}

static void want(struct paged_fetch *fetch, struct slice from, struct slice to, uint32_t ahead)
{
    struct miss *miss = mem_zalloc(sizeof *miss + from.size + to.size);
    miss->from = slice_of(memcpy(miss->keys, from.data, from.size), from.size);
    if (to.size > 0) {
        miss->to = slice_of(memcpy(miss->keys + from.size, to.data, to.size), to.size);
    }
    miss->ahead = ahead;
    list_append(&fetch->wanted, &miss->link);
    fetch->size += sizeof *miss + from.size + to.size;
}

void paged_fetches_settle(struct paged *paged)
{
    uint64_t generation = paged->written;
    LIST_FOREACH(at, &paged->fetches)
    {
        struct paged_fetch *fetch = CONTAINER_OF(at, struct paged_fetch, link);
        if (!atomic_load(&fetch->running)) {
            fetch->generation = paged->written;
        }
        generation = fetch->generation < generation ? fetch->generation : generation;
    }
    paged_settle(paged, generation);
}

/* --- Any thread --------------------------------------------------------------------------- */

static void put_sized(struct buf *out, struct slice bytes)
{
    buf_put_le32(out, (uint32_t)bytes.size);
    buf_put_slice(out, bytes);
}

static enum status read_range(struct kv *kv, struct miss *miss)
{
    struct kv_iterator *iterator = kv_iterate(kv, miss->from, miss->to);
    struct slice key;
    struct slice value;
    // Read at least two rows, because the first may be one that the walk has already returned.
    for (uint32_t count = 0; count < 2 || (count < miss->ahead && miss->rows.size < RUN_SIZE_MAX);
         count++) {
        if (!kv_iterator_next(iterator, &key, &value)) {
            miss->whole = true;
            break;
        }
        if (key.size > KEY_BYTES_MAX) {
            kv_note_damage(kv);
            miss->status = STATUS_CORRUPT;
            break;
        }
        put_sized(&miss->rows, key);
        put_sized(&miss->rows, value);
    }
    enum status status = kv_iterator_close(iterator);
    return status == STATUS_OK ? miss->status : status;
}

void paged_fetch_run(struct paged_fetch *fetch)
{
    size_t size = 0;
    atomic_store(&fetch->running, true);
    for (unsigned i = 0; i < RUN_MISSES_MAX && size < RUN_SIZE_MAX && !list_empty(&fetch->wanted);
         i++) {
        struct miss *miss = CONTAINER_OF(list_pop(&fetch->wanted), struct miss, link);
        miss->status = miss->to.size > 0 ? read_range(fetch->kv, miss)
                                         : kv_get(fetch->kv, miss->from, &miss->rows);
        size += miss->rows.size;
        list_append(&fetch->loaded, &miss->link);
    }
}

/* --- Taking what was loaded --------------------------------------------------------------- */

static void pin(struct paged_fetch *fetch, struct paged_node *node)
{
    paged_node_pin(fetch->paged, node);
    buf_put(&fetch->pinned, &node, sizeof(struct paged_node *));
    fetch->size += paged_node_size(node);
}

static bool is_deleted(const struct paged *paged, struct slice key)
{
    LIST_FOREACH(at, &paged->ranges)
    {
        if (paged_range_has(CONTAINER_OF(at, struct paged_range, link), key)) {
            return true;
        }
    }
    return false;
}

/* Caches a loaded row, unless memory already has a version of it, which is at least as new. */
static struct paged_node *take_row(struct paged *paged, struct slice key, const struct slice *value)
{
    struct paged_node *node = paged_node_get_sized(paged, key, value == NULL ? 0 : value->size);
    if (node->content == NODE_UNKNOWN) {
        paged_node_set(paged, node, is_deleted(paged, key) ? NULL : value);
    }
    return node;
}

static struct slice take_sized(struct slice *rest)
{
    struct slice bytes = slice_of(rest->data + 4, le32_get(rest->data));
    *rest = slice_from(*rest, 4 + bytes.size);
    return bytes;
}

static void take_range(struct paged_fetch *fetch, const struct miss *miss)
{
    struct paged *paged = fetch->paged;
    struct paged_node *end = NULL;
    for (struct slice rest = buf_slice(&miss->rows); rest.size > 0;) {
        struct slice key = take_sized(&rest);
        struct slice value = take_sized(&rest);
        end = take_row(paged, key, &value);
    }
    end = miss->whole ? paged_node_get(paged, miss->to) : end;
    struct paged_node *node = paged_node_get(paged, miss->from);
    paged_node_link(paged, node);
    paged_node_link(paged, end);
    for (; node != end; node = node->links[0].next) {
        if (node->content == NODE_UNKNOWN) {
            paged_node_set(paged, node, NULL);
        }
        node->gap_empty = true;
        pin(fetch, node);
    }
    pin(fetch, end);
}

static void take(struct paged_fetch *fetch, const struct miss *miss)
{
    struct slice value = buf_slice(&miss->rows);
    if (miss->status != STATUS_OK && miss->status != STATUS_NOT_FOUND) {
        fetch->error = miss->status;
    } else if (miss->to.size > 0) {
        take_range(fetch, miss);
    } else {
        pin(fetch, take_row(fetch->paged, miss->from, miss->status == STATUS_OK ? &value : NULL));
    }
}

static void take_loaded(struct paged_fetch *fetch)
{
    LIST_FOREACH(at, &fetch->loaded)
    {
        struct miss *miss = CONTAINER_OF(at, struct miss, link);
        take(fetch, miss);
        buf_close(&miss->rows);
        free(miss);
    }
    list_init(&fetch->loaded);
    atomic_store(&fetch->running, false);
}

bool paged_fetch_end(struct paged_fetch *fetch)
{
    take_loaded(fetch);
    paged_fetches_settle(fetch->paged);
    return fetch->error == STATUS_OK && !list_empty(&fetch->wanted);
}

size_t paged_fetch_size(const struct paged_fetch *fetch)
{
    return sizeof *fetch + fetch->size;
}

void paged_fetch_free(struct paged_fetch *fetch)
{
    if (fetch == NULL) {
        return;
    }
    ASSERT(list_empty(&fetch->loaded));
    for (size_t at = 0; at < fetch->pinned.size; at += sizeof(struct paged_node *)) {
        struct paged_node *node;
        memcpy(&node, fetch->pinned.data + at, sizeof(struct paged_node *));
        paged_node_unpin(fetch->paged, node);
    }
    LIST_FOREACH(at, &fetch->wanted)
    {
        free(CONTAINER_OF(at, struct miss, link));
    }
    buf_close(&fetch->pinned);
    list_remove(&fetch->link);
    free(fetch);
}

/* --- Misses ------------------------------------------------------------------------------- */

static enum status load_now(const struct machine *machine, struct slice from, struct slice to,
                            uint32_t ahead)
{
    struct paged_fetch *fetch = fetch_new(machine);
    want(fetch, from, to, ahead);
    paged_fetch_run(fetch);
    take_loaded(fetch);
    enum status status = fetch->error;
    paged_fetch_free(fetch);
    machine->paged->unforeseen += machine->paged->applying;
    if (status != STATUS_OK && machine->paged->applying) {
        machine_give_up(machine, status);
    }
    return status;
}

enum status paged_miss(const struct machine *machine, struct slice from, struct slice to,
                       uint32_t ahead)
{
    struct index_scope *scope = machine->index_scope;
    if (scope == NULL) {
        return load_now(machine, from, to, ahead);
    }
    enum status status = scope->refusal;
    if (status == STATUS_OK && scope->rows != NULL) {
        status = scope->rows->error;
    }
    if (status == STATUS_OK) {
        scope->rows = scope->rows == NULL ? fetch_new(machine) : scope->rows;
        want(scope->rows, from, to, ahead);
        status = STATUS_BUSY;
    }
    scope->status = scope->status == STATUS_BUSY ? STATUS_BUSY : status;
    return status;
}

enum status paged_contradiction(const struct machine *machine)
{
    struct index_scope *scope = machine->index_scope;
    if (scope == NULL && machine->paged->applying) {
        machine_give_up(machine, STATUS_CORRUPT);
    }
    kv_note_damage(machine->kv);
    if (scope != NULL && scope->status != STATUS_BUSY) {
        scope->status = STATUS_CORRUPT;
    }
    return STATUS_CORRUPT;
}

uint64_t paged_unforeseen_count(const struct machine *machine)
{
    return machine->paged->unforeseen;
}
