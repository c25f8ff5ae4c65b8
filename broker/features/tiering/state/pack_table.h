/* Changes the table of packs (packs.h). Private to tiering's state. Loop thread only. */
#ifndef BROKER_FEATURES_TIERING_STATE_PACK_TABLE_H
#define BROKER_FEATURES_TIERING_STATE_PACK_TABLE_H

#include "broker/features/tiering/state/packs.h"
#include "broker/machine/runs/history_table.h"

struct pack_table {
    uint64_t pack_last; /* The highest id that a pack was given. */
    bool pack_open; /* The pack with the id pack_last has been begun, and may still be recorded. */
    uint32_t part_count;
    uint64_t part_bytes;
    struct held_pack *packs;
    size_t pack_count;
    size_t pack_capacity;
    uint64_t packs_hash;
    struct history_totals totals; /* Sums over `packs`, which are not stored in a checkpoint. */
};

void pack_table_close(struct machine *machine);
/* Adds a pack to the table. Its id must be above all others. */
void pack_add(struct machine *machine, const struct held_pack *held);
/* Updates the live counts of a pack in the table. A pack that the store holds is deleted as soon as
 * it has no live run. */
void pack_set_live(struct machine *machine, const struct held_pack *live);
void pack_lose_run(struct machine *machine, const struct pack_run *run);
void pack_remove(struct machine *machine, uint64_t id);
enum status history_head_load(struct machine *machine, struct slice value);
enum status pack_load(struct machine *machine, struct slice value);
uint64_t packs_hash(const struct machine *machine);
uint64_t history_state_hash(const struct machine *machine);

struct key key_pack_part(uint64_t pack_id, uint32_t part);
void pack_parts_delete(struct machine *machine, uint64_t pack_id);

#endif
