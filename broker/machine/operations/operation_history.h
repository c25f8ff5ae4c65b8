/* The operations on history (history.h), from feature level 3 on. They share one body:
 *
 *   u64 id, a u64 whose meaning depends on the type, u64 horizon, data
 *
 *   PACK_BEGIN   Gives the next pack id, and abandons the pack that was open. So a deposed leader
 *                cannot record its pack, and no two packs have one name.
 *   PACK_PART    `data` is a part of the open pack `id`, which is kept in the store.
 *   PACK         Records the open pack `id`. `data`: a struct pack and its runs (pack.h). Each run
 *                continues its queue's history or, with `replaces_runs`, replaces whole runs. One
 *                that does not is ignored.
 *   DISCARD      Deletes the front of queues of topic `id`. `data`: for each, u32 queue and u64 new
 *                first offset.
 *   RUN_SWEEP    Forgets runs whose messages are all deleted. `data`: for each, u64 topic id,
 *                u32 queue and u64 end offset.
 *   PACK_FORGET  Forgets the pack `id` if it has no run. Its object may be deleted afterwards.
 *
 * Results: STATUS_STALE, STATUS_MALFORMED, STATUS_LIMIT, STATUS_TOPIC_UNKNOWN. */
#ifndef BROKER_MACHINE_OPERATIONS_OPERATION_HISTORY_H
#define BROKER_MACHINE_OPERATIONS_OPERATION_HISTORY_H

#include "common/base/slice.h"

enum { HISTORY_PREFIX_SIZE = 24, DISCARD_ITEM_SIZE = 12, SWEEP_ITEM_SIZE = 20 };

struct operation_history {
    uint64_t id;
    union {                           /* The other types leave it 0. */
        uint64_t part_number;         /* PACK_PART: counted from 0. */
        uint64_t replaces_runs;       /* PACK: 1 or 0. */
        uint64_t topic_changed_index; /* DISCARD: must be current; 0 for an operator's purge. */
    };
    uint64_t horizon; /* DISCARD: all deleted messages lie below this position. */
    struct slice data;
};

#endif
