/* Applies RELOCATE, and keeps the in-memory table from original positions to copies. The table has
 * the messages that were themselves in memory when they were relocated; machine_pin.c has the
 * others. A record lives as long as the log has the copy, because the FIRE or END that made the
 * message visible names the original position. */
#include "broker/machine/segments/segment_tally.h"

#include <stdlib.h>

enum { ROW_SIZE = 12, ROW_DIRTY_SIZE = 32 };

struct relocation {
    struct map_node by_position;
    /* In machine.relocated_bodies, whose insertion order is the order of the log. */
    struct map_node by_body;
    uint64_t position;
    uint64_t body_position;
    uint32_t size;
};

static struct slice key_of(const uint64_t *position)
{
    return slice_of(position, sizeof *position);
}

static struct relocation *find(const struct machine *machine, uint64_t position)
{
    struct map_node *node = map_find(&machine->relocations, key_of(&position));
    return node == NULL ? NULL : CONTAINER_OF(node, struct relocation, by_position);
}

uint64_t machine_body_position(const struct machine *machine, uint64_t position)
{
    const struct relocation *relocation = find(machine, position);
    return relocation == NULL ? position : relocation->body_position;
}

uint64_t machine_original_position(const struct machine *machine, uint64_t body_position)
{
    struct map_node *node = map_find(&machine->relocated_bodies, key_of(&body_position));
    return node == NULL ? body_position : CONTAINER_OF(node, struct relocation, by_body)->position;
}

uint64_t machine_relocated_size(const struct machine *machine)
{
    return machine->relocated_size;
}

static struct relocation *record_add(struct machine *machine, uint64_t position,
                                     uint64_t body_position, uint32_t size)
{
    struct relocation *record = mem_alloc(sizeof *record);
    *record =
        (struct relocation){.position = position, .body_position = body_position, .size = size};
    map_put(&machine->relocations, &record->by_position, key_of(&record->position));
    map_put(&machine->relocated_bodies, &record->by_body, key_of(&record->body_position));
    machine->relocated_size += size;
    return record;
}

static void record_delete(struct machine *machine, struct relocation *record)
{
    struct key key = key_relocation(record->body_position);
    kv_batch_delete(machine->deletes, key_slice(&key));
    machine->dirty_size += ROW_DIRTY_SIZE;
    map_remove(&machine->relocations, &record->by_position);
    map_remove(&machine->relocated_bodies, &record->by_body);
    machine->relocated_size -= record->size;
    free(record);
}

static struct slice row_encode(const struct relocation *record, uint8_t row[ROW_SIZE])
{
    le64_put(row, record->position);
    le32_put(row + 8, record->size);
    return slice_of(row, ROW_SIZE);
}

/* --- Holds -------------------------------------------------------------------------------- */

struct segment *segment_of_body(const struct machine *machine, uint64_t position)
{
    return segment_at(machine, machine_body_position(machine, position));
}

void segment_hold(struct machine *machine, enum hold_kind kind, struct list *link,
                  uint64_t position, uint32_t size)
{
    struct segment *segment = segment_of_body(machine, position);
    list_append(&segment->holds[kind], link);
    segment->held_count++;
    segment->held_size += size;
}

void segment_release(struct machine *machine, struct list *link, uint64_t position, uint32_t size)
{
    struct segment *segment = segment_of_body(machine, position);
    list_remove(link);
    segment->held_count--;
    segment->held_size -= size;
}

static struct index_entry held_entry(const struct machine *machine, enum hold_kind kind,
                                     struct list *link)
{
    struct index_entry entry;
    if (kind == HOLD_HALF) {
        const struct transaction *half = CONTAINER_OF(link, struct transaction, hold);
        entry =
            (struct index_entry){.position = half->position, .size = half->size, .crc = half->crc};
    } else {
        const struct delayed *delayed = CONTAINER_OF(link, struct delayed, hold);
        entry = (struct index_entry){
            .position = delayed->position, .size = delayed->size, .crc = delayed->crc};
    }
    entry.body_position = machine_body_position(machine, entry.position);
    return entry;
}

uint32_t segment_list_held(const struct machine *machine, const struct segment *segment,
                           uint32_t max, struct index_entry *out)
{
    uint32_t count = 0;
    for (enum hold_kind kind = 0; kind < HOLD_KINDS; kind++) {
        struct list *head = &segment->holds[kind];
        for (struct list *link = head->next; link != head && count < max; link = link->next) {
            out[count++] = held_entry(machine, kind, link);
        }
    }
    return count;
}

/* Returns the link by which a message holds its segment. Returns NULL if it holds none, because it
 * was decided, fired or recalled after the leader read it. */
static struct list *hold_find(struct machine *machine, uint64_t position, enum hold_kind *kind)
{
    struct map_node *node = map_find(&machine->delayed, key_of(&position));
    *kind = node != NULL ? HOLD_DELAYED : HOLD_HALF;
    if (node != NULL) {
        return &CONTAINER_OF(node, struct delayed, node)->hold;
    }
    struct transaction *half = transaction_index_find_position(&machine->transactions, position);
    return half != NULL && list_linked(&half->hold) ? &half->hold : NULL;
}

static struct transaction *expired_find(const struct machine *machine, uint64_t position)
{
    struct transaction *half = transaction_index_find_position(&machine->transactions, position);
    return half != NULL && half->state == TRANSACTION_EXPIRED ? half : NULL;
}

static void record_move(struct machine *machine, uint64_t position, uint64_t body, uint32_t size)
{
    struct relocation *record = find(machine, position);
    if (record != NULL) {
        record_delete(machine, record);
    }
    record = record_add(machine, position, body, size);
    // The row never changes, so it goes straight into the next checkpoint's batch instead of a
    // dirty list.
    uint8_t row[ROW_SIZE];
    struct key key = key_relocation(body);
    kv_batch_put(machine->deletes, key_slice(&key), row_encode(record, row));
    machine->dirty_size += ROW_DIRTY_SIZE;
}

/* Records that a message that is already visible, or an expired half message, has been copied to
 * `body`. */
static void visible_move(struct machine *machine, uint64_t position, uint64_t body, uint32_t size)
{
    struct transaction *expired = expired_find(machine, position);
    if (expired == NULL && find(machine, position) == NULL) {
        copy_add(machine, position, body);
        segment_tally_copy(machine, size);
        return;
    }
    record_move(machine, position, body, size);
    // Re-sort it by its new position, because a CUT rolls it back when it reaches the body.
    if (expired != NULL) {
        heap_remove(&machine->expired, &expired->due);
        heap_put(&machine->expired, &expired->due, body, position);
    }
}

void apply_relocate(struct machine *machine, const struct operation *operation,
                    struct operation_result *result)
{
    const struct operation_relocate *relocate = &operation->relocate;
    enum hold_kind kind;
    struct index_entry held;
    struct list *link = hold_find(machine, relocate->position, &kind);
    bool pinned = relocate->pin.from != 0 && pin_get(machine, relocate->pin, &held) == STATUS_OK &&
                  held.position == relocate->position;
    // An expired half message can be relocated without a pin, because it outlives a trim of the log
    // that removes its pin.
    const struct transaction *expired =
        machine_has(machine, CAPABILITY_VISIBLE_RELOCATION) && relocate->pin.from == 0
            ? expired_find(machine, relocate->position)
            : NULL;
    if (expired != NULL) {
        held = (struct index_entry){
            .position = expired->position, .size = expired->size, .crc = expired->crc};
    }
    if (link == NULL && !pinned && expired == NULL) {
        result->status = STATUS_NOT_FOUND;
        return;
    }
    held = link != NULL ? held_entry(machine, kind, link) : held;
    if (relocate->message.size != held.size || stored_message_crc(relocate->message) != held.crc) {
        result->status = STATUS_MESSAGE_ILLEGAL;
        return;
    }
    uint64_t body = position_within(machine, operation, relocate->message.data);
    bool visible = pinned && pin_delete(machine, relocate->pin, held.size);
    if (link != NULL) {
        segment_release(machine, link, held.position, held.size);
        record_move(machine, held.position, body, held.size);
        segment_hold(machine, kind, link, held.position, held.size);
    } else if (visible || expired != NULL) {
        visible_move(machine, held.position, body, held.size);
    } else {
        segment_tally_copy(machine, held.size);
    }
    result->status = STATUS_OK;
}

/* --- The table ---------------------------------------------------------------------------- */

void relocations_forget(struct machine *machine)
{
    for (uint32_t i = 0; i < FORGET_MAX && machine->relocated_bodies.count > 0; i++) {
        struct relocation *oldest =
            CONTAINER_OF(map_first(&machine->relocated_bodies), struct relocation, by_body);
        if (oldest->body_position >= machine->meta.log_first) {
            return;
        }
        record_delete(machine, oldest);
    }
}

enum status relocation_load(struct machine *machine, struct slice key, struct slice value)
{
    uint64_t body;
    if (!key_id_parse(key, &body) || value.size != ROW_SIZE || le64_get(value.data) >= body ||
        find(machine, le64_get(value.data)) != NULL) {
        return STATUS_CORRUPT;
    }
    record_add(machine, le64_get(value.data), body, le32_get(value.data + 8));
    return STATUS_OK;
}

uint64_t relocations_hash(const struct machine *machine)
{
    uint64_t hash = 0;
    MAP_FOREACH(node, &machine->relocated_bodies)
    {
        const struct relocation *record = CONTAINER_OF(node, struct relocation, by_body);
        uint8_t row[ROW_SIZE];
        struct key key = key_relocation(record->body_position);
        hash += machine_item_hash(KEY_RELOCATION, key_slice(&key), row_encode(record, row));
    }
    return hash;
}

void relocations_close(struct machine *machine)
{
    MAP_FOREACH(node, &machine->relocated_bodies)
    {
        free(CONTAINER_OF(node, struct relocation, by_body));
    }
    map_close(&machine->relocations);
    map_close(&machine->relocated_bodies);
}
