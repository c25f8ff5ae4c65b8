/* The packs that a broker group has recorded in its log. The table is resident. Feature level 3.
 * Loop thread only. */
#ifndef BROKER_FEATURES_TIERING_STATE_PACKS_H
#define BROKER_FEATURES_TIERING_STATE_PACKS_H

#include "broker/features/tiering/state/pack.h"
#include "broker/machine/runs/queue_history.h"

enum { PACKS_MAX = 1024 * 1024, RUN_SWEEP_MAX = LIMITS_PICK(1024, 8) };

struct held_pack {
    struct pack pack;
    uint32_t live_runs;  /* 0: it is dead, and waits for PACK_FORGET. */
    uint32_t live_size;  /* Of their blocks. */
    uint64_t changed_ms; /* The log's time when it was recorded, or last lost a run. */
};

/* All, by rising id. Borrowed until the next apply. */
const struct held_pack *machine_packs(const struct machine *machine, size_t *count);
/* NULL if there is none. */
const struct held_pack *machine_pack_find(const struct machine *machine, uint64_t id);
/* No pack below this id will ever be recorded that is not recorded now. */
uint64_t machine_packs_settled(const struct machine *machine);
/* Appends a range of a pack in the store, or nothing. STATUS_NOT_FOUND: the pack is gone. */
WARN_UNUSED enum status machine_pack_read(const struct machine *machine, uint64_t id,
                                          struct pack_range range, struct buf *out);

struct history_totals {
    uint64_t packs;
    uint64_t store_bytes;
    uint64_t archive_bytes;
    uint64_t dead_bytes; /* Of those in the archive: packs that only a restore may need. */
    uint64_t discards;   /* Changes whenever a run may have died. */
};
struct history_totals machine_history_totals(const struct machine *machine);

#endif
