/* The paged rows' part of the state hash. It hashes a snapshot of the store, corrected by the
 * changes in memory that the snapshot may lack. */
#include "broker/machine/paged/paged_table.h"

#include <stdlib.h>

enum { PAGED_FAMILY_COUNT = sizeof PAGED_FAMILIES - 1 };

struct paged_hash {
    uint64_t sum;
    struct kv_iterator *iterators[PAGED_FAMILY_COUNT];
    /* The hashes of the keys whose stored rows are outdated by changes in memory. */
    struct buf changed;
    /* An array of struct paged_range: deleted ranges that the snapshot may still have. */
    struct buf deleted;
};

static uint64_t row_hash(struct slice key, struct slice value)
{
    return machine_item_hash((enum key_family)key.data[0], key, value);
}

static void capture(struct paged_hash *job, const struct list *nodes)
{
    LIST_FOREACH(at, nodes)
    {
        const struct paged_node *node = CONTAINER_OF(at, struct paged_node, age);
        buf_put(&job->changed, &node->by_key.hash, sizeof node->by_key.hash);
        if (node->content == NODE_PRESENT) {
            job->sum += row_hash(node->by_key.key, slice_of(node->value, node->value_size));
        }
    }
}

struct paged_hash *paged_hash_begin(const struct machine *machine)
{
    const struct paged *paged = machine->paged;
    struct paged_hash *job = mem_zalloc(sizeof *job);
    capture(job, &paged->dirty);
    capture(job, &paged->settling);
    LIST_FOREACH(at, &paged->ranges)
    {
        buf_put(&job->deleted, CONTAINER_OF(at, struct paged_range, link),
                sizeof(struct paged_range));
    }
    for (size_t i = 0; i < PAGED_FAMILY_COUNT; i++) {
        struct key from = key_family_first((enum key_family)PAGED_FAMILIES[i]);
        struct key to = key_family_end((enum key_family)PAGED_FAMILIES[i]);
        job->iterators[i] = kv_iterate_frozen(machine->kv, key_slice(&from), key_slice(&to));
    }
    return job;
}

static int compare_hashes(const void *left, const void *right)
{
    return memcmp(left, right, sizeof(uint64_t));
}

static bool is_outdated(const struct paged_hash *job, struct slice key)
{
    for (size_t at = 0; at < job->deleted.size; at += sizeof(struct paged_range)) {
        if (paged_range_has((const void *)(job->deleted.data + at), key)) {
            return true;
        }
    }
    uint64_t hash = map_hash(key);
    return job->changed.size > 0 &&
           bsearch(&hash, job->changed.data, job->changed.size / sizeof hash, sizeof hash,
                   compare_hashes) != NULL;
}

enum status paged_hash_run(struct paged_hash *job, uint64_t *sum)
{
    enum status status = STATUS_OK;
    if (job->changed.size > 0) {
        qsort(job->changed.data, job->changed.size / sizeof(uint64_t), sizeof(uint64_t),
              compare_hashes);
    }
    for (size_t i = 0; i < PAGED_FAMILY_COUNT && status == STATUS_OK; i++) {
        struct slice key;
        struct slice value;
        while (kv_iterator_next(job->iterators[i], &key, &value)) {
            job->sum += is_outdated(job, key) ? 0 : row_hash(key, value);
        }
        status = kv_iterator_close(job->iterators[i]);
        job->iterators[i] = NULL;
    }
    *sum += job->sum;
    return status;
}

void paged_hash_free(struct paged_hash *job)
{
    for (size_t i = 0; i < PAGED_FAMILY_COUNT; i++) {
        if (job->iterators[i] != NULL) {
            enum status status = kv_iterator_close(job->iterators[i]);
            (void)status; // The iterator was never used, so it has no error to report.
        }
    }
    buf_close(&job->changed);
    buf_close(&job->deleted);
    free(job);
}
