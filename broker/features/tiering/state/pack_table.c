/* The table of packs, which is kept in memory. Its rows seldom change, so each change goes straight
 * into the next checkpoint's batch.
 *
 *   head   u64 last id, u8 open, u32 parts and u64 bytes of the open pack, u64 horizon of the LMQs
 *   pack   the pack, u32 live runs, u32 their bytes, u64 time of the last change */
#include "broker/features/tiering/state/pack_table.h"
#include "broker/features/tiering/state/packs.h"
#include "broker/machine/machine_internal.h"

#include <stdlib.h>

enum { HEAD_ROW_SIZE = 29, PACK_ROW_SIZE = PACK_ENCODED_SIZE + 16, CAPACITY_MIN = 16 };

struct pack_table *pack_table_open(void)
{
    return mem_zalloc(sizeof(struct pack_table));
}

void pack_table_close(struct machine *machine)
{
    free(machine->packs->packs);
    free(machine->packs);
}

static struct slice head_encode(const struct machine *machine, uint8_t row[HEAD_ROW_SIZE])
{
    const struct pack_table *state = machine->packs;
    le64_put(row, state->pack_last);
    row[8] = state->pack_open;
    le32_put(row + 9, state->part_count);
    le64_put(row + 13, state->part_bytes);
    le64_put(row + 21, machine->history.lmq_horizon);
    return slice_of(row, HEAD_ROW_SIZE);
}

void history_head_write(struct machine *machine)
{
    uint8_t row[HEAD_ROW_SIZE];
    struct key key = key_history_row(HISTORY_ROW_HEAD, 0);
    kv_batch_put(machine->deletes, key_slice(&key), head_encode(machine, row));
    machine->dirty_size += sizeof row;
}

enum status history_head_load(struct machine *machine, struct slice value)
{
    struct pack_table *state = machine->packs;
    if (value.size != HEAD_ROW_SIZE || value.data[8] > 1) {
        return STATUS_CORRUPT;
    }
    state->pack_last = le64_get(value.data);
    state->pack_open = value.data[8] != 0;
    state->part_count = le32_get(value.data + 9);
    state->part_bytes = le64_get(value.data + 13);
    machine->history.lmq_horizon = le64_get(value.data + 21);
    return STATUS_OK;
}

static struct slice row_encode(const struct held_pack *held, uint8_t row[PACK_ROW_SIZE])
{
    pack_encode(&held->pack, row);
    le32_put(row + PACK_ENCODED_SIZE, held->live_runs);
    le32_put(row + PACK_ENCODED_SIZE + 4, held->live_size);
    le64_put(row + PACK_ENCODED_SIZE + 8, held->changed_ms);
    return slice_of(row, PACK_ROW_SIZE);
}

/* Adds a pack to the table's totals and hash if `step` is 1, or subtracts it if `step` is -1. */
static void count(struct pack_table *state, const struct held_pack *held, int64_t step)
{
    uint8_t row[PACK_ROW_SIZE];
    struct history_totals *totals = &state->totals;
    uint64_t size = (uint64_t)step * held->pack.size;
    state->packs_hash += (uint64_t)step * machine_item_hash(KEY_PACK_STATE, slice_of(NULL, 0),
                                                            row_encode(held, row));
    totals->packs += (uint64_t)step;
    *(held->pack.lineage == 0 ? &totals->store_bytes : &totals->archive_bytes) += size;
    totals->dead_bytes += held->live_runs == 0 ? size : 0;
}

static void row_write(struct machine *machine, const struct held_pack *held)
{
    uint8_t row[PACK_ROW_SIZE];
    struct key key = key_history_row(HISTORY_ROW_PACK, held->pack.id);
    kv_batch_put(machine->deletes, key_slice(&key), row_encode(held, row));
    machine->dirty_size += sizeof row;
}

static void append(struct pack_table *state, const struct held_pack *held)
{
    if (state->pack_count == state->pack_capacity) {
        state->pack_capacity = state->pack_capacity == 0 ? CAPACITY_MIN : 2 * state->pack_capacity;
        state->packs = mem_realloc(state->packs, state->pack_capacity * sizeof *state->packs);
    }
    state->packs[state->pack_count++] = *held;
    count(state, held, 1);
}

static struct held_pack *find(const struct pack_table *state, uint64_t id)
{
    size_t low = 0;
    for (size_t high = state->pack_count; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (state->packs[middle].pack.id < id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < state->pack_count && state->packs[low].pack.id == id ? &state->packs[low] : NULL;
}

void pack_add(struct machine *machine, const struct held_pack *held)
{
    append(machine->packs, held);
    row_write(machine, held);
}

void pack_remove(struct machine *machine, uint64_t id)
{
    struct pack_table *state = machine->packs;
    struct held_pack *held = find(state, id);
    struct key key = key_history_row(HISTORY_ROW_PACK, id);
    ASSERT(held != NULL && held->live_runs == 0);
    kv_batch_delete(machine->deletes, key_slice(&key));
    machine->dirty_size += key.size;
    if (held->pack.lineage == 0) {
        pack_parts_delete(machine, id);
    }
    count(state, held, -1);
    state->pack_count--;
    memmove(held, held + 1, (size_t)(state->packs + state->pack_count - held) * sizeof *held);
}

void pack_set_live(struct machine *machine, const struct held_pack *live)
{
    struct held_pack *held = find(machine->packs, live->pack.id);
    ASSERT(held != NULL);
    count(machine->packs, held, -1);
    *held = *live;
    count(machine->packs, held, 1);
    if (held->live_runs == 0 && held->pack.lineage == 0) {
        pack_remove(machine, held->pack.id);
    } else {
        row_write(machine, held);
    }
}

void pack_lose_run(struct machine *machine, const struct pack_run *run)
{
    const struct held_pack *held = find(machine->packs, run->pack_id);
    ASSERT(held != NULL && held->live_runs > 0 && held->live_size >= run->block.size);
    const struct held_pack less = {held->pack, held->live_runs - 1,
                                   held->live_size - run->block.size, machine->meta.clock_ms};
    pack_set_live(machine, &less);
}

enum status pack_load(struct machine *machine, struct slice value)
{
    struct pack_table *state = machine->packs;
    struct held_pack held;
    if (value.size != PACK_ROW_SIZE || !pack_decode(value.data, &held.pack) ||
        held.pack.id > state->pack_last ||
        (state->pack_count > 0 && held.pack.id <= state->packs[state->pack_count - 1].pack.id)) {
        return STATUS_CORRUPT;
    }
    held.live_runs = le32_get(value.data + PACK_ENCODED_SIZE);
    held.live_size = le32_get(value.data + PACK_ENCODED_SIZE + 4);
    held.changed_ms = le64_get(value.data + PACK_ENCODED_SIZE + 8);
    append(state, &held);
    return STATUS_OK;
}

uint64_t packs_hash(const struct machine *machine)
{
    const struct pack_table *state = machine->packs;
    uint8_t row[HEAD_ROW_SIZE];
    return state->pack_last == 0 && machine->history.lmq_horizon == 0
               ? 0
               : state->packs_hash + machine_item_hash(KEY_PACK_STATE, slice_of(NULL, 0),
                                                       head_encode(machine, row));
}

const struct held_pack *machine_packs(const struct machine *machine, size_t *count)
{
    *count = machine->packs->pack_count;
    return machine->packs->packs;
}

const struct held_pack *machine_pack_find(const struct machine *machine, uint64_t id)
{
    return find(machine->packs, id);
}

uint64_t machine_packs_settled(const struct machine *machine)
{
    return machine->packs->pack_last + !machine->packs->pack_open;
}

struct history_totals machine_history_totals(const struct machine *machine)
{
    struct history_totals totals = machine->packs->totals;
    totals.discards = machine->history.discards;
    return totals;
}

bool machine_has_pack(const struct machine *machine, uint64_t id)
{
    return machine_pack_find(machine, id) != NULL;
}
