/* Pages: the bulk of both indexes, in write-once rows (kv_once.h). From feature level 3 on, a large
 * checkpoint puts its entries there, and the indexes' ordinary rows only refer to them. A page has
 * no entry beyond the segment that was the newest at its checkpoint, so it goes when that is cut.
 *
 * Whether entries are in pages is each replica's choice, and no part of the state. */
#ifndef BROKER_MACHINE_QUEUES_INDEX_PAGE_H
#define BROKER_MACHINE_QUEUES_INDEX_PAGE_H

#include "common/base/limits.h"
#include "common/store/kv.h"

enum {
    /* Smaller amounts cost little to compact, and would make small files and many reads. */
    PAGED_CHECKPOINT_SIZE_MIN = LIMITS_PICK(256 * 1024, 128),
    PAGED_CHUNK_ENTRIES_MIN = LIMITS_PICK(64, 3),
    PAGED_KEYS_MIN = LIMITS_PICK(8192, 6),
    PAGE_REFERENCE_SIZE = 20,
};

/* Pages of a queue's index are numbered from 0, and those of the key index from here. */
#define PAGE_NUMBER_KEYS UINT32_C(0x80000000)

struct index_page {
    uint64_t segment; /* The newest at its checkpoint, */
    uint64_t applied; /* and that one's applied index. */
    uint32_t number;
};

/* A state machine's pages. Changes only when a checkpoint begins, so the filling thread reads it.
 */
struct index_pages {
    bool allowed; /* In the checkpoint that is being written, */
    uint64_t segment;
    uint64_t applied;
    uint64_t retired; /* Segments, from the first, whose pages the store was told to drop. */
};

struct machine;

/* Comes before the indexes are frozen. Also retires the pages of segments that are cut. */
void index_pages_freeze(struct machine *machine, struct kv_batch *batch);

/* The rest is for any thread. */

void index_page_put(struct kv_batch *batch, const struct index_page *page, struct slice entries);

/* Appends its entries to `out`. Errors: as kv_get(); a retired page may be STATUS_NOT_FOUND, and a
 * malformed one is. */
WARN_UNUSED enum status index_page_get(struct kv *kv, const struct index_page *page,
                                       struct buf *out);

/* Has the store's latest checkpoint retired it? False also if that cannot be read. */
bool index_page_is_retired(struct kv *kv, const struct index_page *page);

void page_reference_encode(const struct index_page *page, uint8_t to[PAGE_REFERENCE_SIZE]);
/* False if the value is no reference. */
bool page_reference_decode(struct slice value, struct index_page *page);

#endif
