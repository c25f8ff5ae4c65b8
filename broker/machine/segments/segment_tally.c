/* Maintains, stores and hashes each log segment's counts of paged rows (segment_tally.h). */
#include "broker/machine/segments/segment_tally.h"

enum { ROW_FIXED_SIZE = 29, SPAN_SIZE = 24, ROW_DIRTY_SIZE = 96 };
enum { ROW_SIZE_MAX = ROW_FIXED_SIZE + PIN_SPANS_MAX * SPAN_SIZE };

static struct key key_of(uint64_t number)
{
    return key_tally(TALLY_SEGMENT, number);
}

static struct segment *change(struct machine *machine, uint64_t position)
{
    struct segment *segment = segment_at(machine, position);
    ASSERT(segment != NULL);
    machine->dirty_size += segment->tally.dirty ? 0 : ROW_DIRTY_SIZE;
    segment->tally.dirty = true;
    return segment;
}

struct segment_tally *segment_tally_change(struct machine *machine, uint64_t position)
{
    return &change(machine, position)->tally;
}

void segment_tally_hold(struct machine *machine, uint64_t body, uint32_t size)
{
    struct segment *segment = change(machine, body);
    segment->tally.held_count++;
    segment->tally.held_size += size;
    segment->held_count++;
    segment->held_size += size;
}

void segment_tally_release(struct machine *machine, uint64_t body, uint32_t size)
{
    struct segment *segment = change(machine, body);
    ASSERT(segment->tally.held_count > 0 && segment->tally.held_size >= size);
    segment->tally.held_count--;
    segment->tally.held_size -= size;
    segment->held_count--;
    segment->held_size -= size;
}

void segment_tally_copy(struct machine *machine, uint32_t size)
{
    change(machine, machine->entry_position)->tally.copied_size += size;
    machine->relocated_size += size;
}

static bool is_empty(const struct segment_tally *tally)
{
    return tally->held_count == 0 && tally->copied_size == 0 && !tally->has_pin_rows;
}

void segment_tally_drop(struct machine *machine, struct segment *segment, uint64_t number)
{
    if (segment->tally.dirty || !is_empty(&segment->tally)) {
        struct key key = key_of(number);
        kv_batch_delete(machine->deletes, key_slice(&key));
    }
    machine->relocated_size -= segment->tally.copied_size;
}

enum status segment_tally_load(struct machine *machine, uint64_t number, struct slice value)
{
    struct segment *segment = segment_at(machine, number * SEGMENT_SIZE);
    if (segment == NULL || value.size < ROW_FIXED_SIZE || value.size > ROW_SIZE_MAX ||
        (value.size - ROW_FIXED_SIZE) % SPAN_SIZE != 0) {
        return STATUS_CORRUPT;
    }
    segment->tally = (struct segment_tally){
        .held_count = le32_get(value.data),
        .held_size = le64_get(value.data + 4),
        .copied_size = le64_get(value.data + 12),
        .copied_from = le64_get(value.data + 20),
        .has_pin_rows = value.data[28] != 0,
    };
    struct pin_spans *pins = &segment->tally.pins;
    for (size_t at = ROW_FIXED_SIZE; at < value.size; at += SPAN_SIZE) {
        const uint8_t *span = value.data + at;
        pins->at[pins->count++] =
            (struct pin_span){le64_get(span), le64_get(span + 8), le64_get(span + 16)};
    }
    segment->held_count += segment->tally.held_count;
    segment->held_size += segment->tally.held_size;
    machine->relocated_size += segment->tally.copied_size;
    return STATUS_OK;
}

static struct slice row_encode(const struct segment_tally *tally, uint8_t row[ROW_SIZE_MAX])
{
    le32_put(row, tally->held_count);
    le64_put(row + 4, tally->held_size);
    le64_put(row + 12, tally->copied_size);
    le64_put(row + 20, tally->copied_from);
    row[28] = tally->has_pin_rows;
    size_t size = ROW_FIXED_SIZE;
    for (uint32_t i = 0; i < tally->pins.count; i++, size += SPAN_SIZE) {
        le64_put(row + size, tally->pins.at[i].first);
        le64_put(row + size + 8, tally->pins.at[i].last);
        le64_put(row + size + 16, tally->pins.at[i].size);
    }
    return slice_of(row, size);
}

void segment_tallies_checkpoint(struct machine *machine, struct kv_batch *batch)
{
    for (size_t i = 0; i < machine->segment_count; i++) {
        struct segment_tally *tally = &machine->segments[i].tally;
        if (!tally->dirty) {
            continue;
        }
        uint8_t row[ROW_SIZE_MAX];
        struct key key = key_of(machine->meta.log_first / SEGMENT_SIZE + i);
        if (is_empty(tally)) {
            kv_batch_delete(batch, key_slice(&key));
        } else {
            kv_batch_put(batch, key_slice(&key), row_encode(tally, row));
        }
        tally->dirty = false;
    }
}

uint64_t segment_tallies_hash(const struct machine *machine)
{
    uint64_t hash = 0;
    for (size_t i = 0; i < machine->segment_count; i++) {
        const struct segment_tally *tally = &machine->segments[i].tally;
        if (!is_empty(tally)) {
            uint8_t row[ROW_SIZE_MAX];
            struct key key = key_of(machine->meta.log_first / SEGMENT_SIZE + i);
            hash += machine_item_hash(KEY_TALLY, key_slice(&key), row_encode(tally, row));
        }
    }
    return hash;
}
