/* The operations on history: the messages that are kept in packs instead of the log
 * (runs/queue_history.h). They need feature level 3, and share one body:
 *
 *   u64 id, a u64 whose meaning depends on the type, u64 horizon, data
 *
 *   PACK_BEGIN   Assigns the next pack id and abandons the open pack. So a deposed leader cannot
 *                record its pack, and no two packs have the same name.
 *   PACK_PART    Keeps `data` in the store as one part of the open pack `id`.
 *   PACK         Records the open pack `id`. `data`: a struct pack and its runs (pack.h), each a
 *                range of one queue. A run must continue its queue's history or, with
 *                `replaces_runs`, replace whole runs. Any other run is ignored.
 *   DISCARD      Deletes the oldest messages of queues of topic `id`. `data`: for each queue, its
 *                u32 id and u64 new first offset. From level 8 on, a purge's first item has the
 *                id DISCARD_TIME_ID and the latest store time of the deleted messages.
 *   RUN_SWEEP    Forgets runs whose messages are all deleted. `data`: for each run, u64 topic id,
 *                u32 queue and u64 end offset.
 *   PACK_FORGET  Forgets the pack `id` if it has no runs. Its object may be deleted afterwards.
 *
 * From feature level 7 on, two more record what unfinished work they delete (operation_loss.h):
 *
 *   SPARE        As PACK. A queue without history begins anew at its first run, because the
 *                messages before that are about to be trimmed.
 *   EVICT        As DISCARD, which retention then no longer uses. Each item goes on with the
 *                u8 rule and the two u64 times of a struct eviction. A queue may have several.
 *
 * Results: STATUS_STALE, STATUS_MALFORMED, STATUS_LIMIT, STATUS_TOPIC_UNKNOWN. */
#ifndef BROKER_MACHINE_OPERATIONS_OPERATION_HISTORY_H
#define BROKER_MACHINE_OPERATIONS_OPERATION_HISTORY_H

#include "common/base/slice.h"

enum {
    HISTORY_PREFIX_SIZE = 24,
    DISCARD_ITEM_SIZE = 12,
    DISCARD_TIME_ID = -1,
    EVICT_ITEM_SIZE = 29,
    SWEEP_ITEM_SIZE = 20
};

struct operation_history {
    uint64_t id;
    union {                     /* Operation types that are not named here leave this word 0. */
        uint64_t part_number;   /* PACK_PART: the number of the part, counted from 0. */
        uint64_t replaces_runs; /* PACK: 1 if its runs replace existing ones, else 0. */
        uint64_t rule;          /* SPARE: the enum loss_rule of the trim that needs the pack. */
        /* DISCARD: must equal the topic's current changed_index, or be 0 for an operator's
         * purge. */
        uint64_t topic_changed_index;
    };
    /* DISCARD: all deleted messages lie below this position. SPARE: nothing below it is yet to be
     * packed. */
    uint64_t horizon;
    struct slice data;
};

#endif
