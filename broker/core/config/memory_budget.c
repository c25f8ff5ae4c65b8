#include "broker/core/config/memory_budget.h"
#include "common/base/limits.h"

/* A broker group's memory has twelve parts: 3.5 for the log cache, 0.5 for paged rows, 1 for the
 * block cache, 4 for write buffers, and 3 for a checkpoint, which exists as changes, as a batch and
 * as RocksDB's copy. */
enum { PARTS = 12, PART_USUAL = 8 * 1024 * 1024, SLACK_FIXED = 16 * 1024 * 1024 };

struct memory_share memory_budget_share(uint64_t budget, uint64_t available, size_t groups)
{
    const uint64_t usual = (uint64_t)PARTS * PART_USUAL;
    uint64_t share = budget / groups;
    if (budget == 0) {
        share = available / 4 / groups;
        share = available == 0 || share > usual ? usual : share;
    }
    share = share < MEMORY_SHARE_MIN ? MEMORY_SHARE_MIN : share;
    // Memory beyond the usual share goes only to caches, because larger checkpoints would stall the
    // event loop.
    size_t part = share < usual ? share / PARTS : PART_USUAL;
    size_t extra = share - PARTS * part;
    // Up to half of the extra memory is left for the program itself and for memory that the
    // allocator holds unused.
    size_t slack = share / 4 + SLACK_FIXED;
    extra -= slack < extra / 2 ? slack : extra / 2;
    return (struct memory_share){
        .log_cache = 4 * part - part / 2 + extra / 8 * 5,
        .paged_cache = LIMITS_PICK(part / 2 + extra / 8, 1024),
        .store_cache = part + extra / 4,
        .checkpoint = part,
    };
}

size_t memory_budget_connections(uint64_t budget, uint64_t available)
{
    const uint64_t usual = (uint64_t)768 * 1024 * 1024;
    if (budget != 0) {
        return budget;
    }
    return available == 0 || available / 8 > usual ? usual : available / 8;
}
