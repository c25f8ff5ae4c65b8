/* Pins: the visible messages that keep an earlier segment, listed so that RELOCATE can move them.
 *
 * From feature level 3 on, an index entry names a body by its original position, and the reader
 * looks up where it is now. A reference that gets no pin raises its segment's referred_from, and
 * that segment stays until the reference is cut. */
#include "broker/machine/machine_internal.h"

#include <stdlib.h>

enum { ROW_SIZE = 16, ROW_DIRTY_SIZE = 32 };

static struct slice key_of(const uint64_t *position)
{
    return slice_of(position, sizeof *position);
}

struct pin *pin_find(const struct machine *machine, uint64_t position)
{
    struct map_node *node = map_find(&machine->pins, key_of(&position));
    return node == NULL ? NULL : CONTAINER_OF(node, struct pin, node);
}

void pin_link(struct machine *machine, struct pin *pin)
{
    struct segment *segment = segment_of_body(machine, pin->position);
    list_append(segment->pins, &pin->in_segment);
    segment->pinned_size += pin->size;
    segment->pinned_from = pin->from > segment->pinned_from ? pin->from : segment->pinned_from;
}

void pin_unlink(struct machine *machine, struct pin *pin)
{
    struct segment *segment = segment_of_body(machine, pin->position);
    list_remove(&pin->in_segment);
    segment->pinned_size -= pin->size;
    segment->pinned_from = list_empty(segment->pins) ? 0 : segment->pinned_from;
}

static struct slice row_encode(const struct pin *pin, uint8_t row[ROW_SIZE])
{
    le64_put(row, pin->position);
    le32_put(row + 8, pin->size);
    le32_put(row + 12, pin->crc);
    return slice_of(row, ROW_SIZE);
}

static void pin_add(struct machine *machine, const struct pin *value)
{
    struct pin *pin = mem_alloc(sizeof *pin);
    *pin = *value;
    map_put(&machine->pins, &pin->node, key_of(&pin->position));
    pin_link(machine, pin);
}

static void pin_delete(struct machine *machine, struct pin *pin)
{
    struct key key = key_pin(pin->from);
    kv_batch_delete(machine->deletes, key_slice(&key));
    machine->dirty_size += ROW_DIRTY_SIZE;
    pin_unlink(machine, pin);
    map_remove(&machine->pins, &pin->node);
    free(pin);
}

uint64_t body_refer(struct machine *machine, const struct hidden_message *message, uint64_t from)
{
    uint64_t body = machine_body_position(machine, message->position);
    if (machine->feature_level < FEATURE_LEVEL_3) {
        segment_refer(machine, body, from);
        return body;
    }
    struct pin *earlier = pin_find(machine, message->position);
    if (earlier != NULL) {
        pin_delete(machine, earlier);
    }
    if (from / SEGMENT_SIZE - body / SEGMENT_SIZE < PIN_DISTANCE_MIN ||
        machine_pins_full(machine)) {
        segment_refer(machine, body, from);
        return message->position;
    }
    const struct pin pin = {
        .position = message->position, .from = from, .size = message->size, .crc = message->crc};
    pin_add(machine, &pin);
    uint8_t row[ROW_SIZE];
    struct key key = key_pin(from);
    kv_batch_put(machine->deletes, key_slice(&key), row_encode(&pin, row));
    machine->dirty_size += ROW_DIRTY_SIZE;
    return message->position;
}

bool machine_pins_full(const struct machine *machine)
{
    return machine->pins.count >= PINS_MAX;
}

bool segment_pinned(const struct segment *segment, uint64_t position)
{
    if (segment->pinned_from < position) {
        return false;
    }
    // The latest references are mostly at the end.
    for (struct list *link = segment->pins->prev; link != segment->pins; link = link->prev) {
        if (CONTAINER_OF(link, struct pin, in_segment)->from >= position) {
            return true;
        }
    }
    return false;
}

uint32_t machine_pinning_messages(const struct machine *machine, uint64_t end, uint64_t position,
                                  uint32_t max, struct index_entry *out)
{
    uint32_t count = 0;
    const struct segment *segment;
    for (uint64_t at = machine->meta.log_first;
         count == 0 && at < end && (segment = segment_at(machine, at)) != NULL;
         at += SEGMENT_SIZE) {
        for (struct list *link = segment->pins->prev; link != segment->pins && count < max;
             link = link->prev) {
            const struct pin *pin = CONTAINER_OF(link, struct pin, in_segment);
            if (pin->from >= position) {
                out[count++] = (struct index_entry){
                    .position = pin->position,
                    .body_position = machine_body_position(machine, pin->position),
                    .size = pin->size,
                    .crc = pin->crc,
                };
            }
        }
    }
    return count;
}

void pins_cut(struct machine *machine)
{
    while (machine->pins.count > 0) {
        struct pin *oldest = CONTAINER_OF(map_first(&machine->pins), struct pin, node);
        if (oldest->from >= machine->meta.cut_position) {
            return;
        }
        pin_delete(machine, oldest);
    }
}

enum status pin_load(struct machine *machine, struct slice key, struct slice value)
{
    struct pin pin = {0};
    if (!key_id_parse(key, &pin.from) || value.size != ROW_SIZE) {
        return STATUS_CORRUPT;
    }
    pin.position = le64_get(value.data);
    pin.size = le32_get(value.data + 8);
    pin.crc = le32_get(value.data + 12);
    if (pin_find(machine, pin.position) != NULL || segment_of_body(machine, pin.position) == NULL) {
        return STATUS_CORRUPT;
    }
    pin_add(machine, &pin);
    return STATUS_OK;
}

uint64_t pins_hash(const struct machine *machine)
{
    uint64_t hash = 0;
    MAP_FOREACH(node, &machine->pins)
    {
        const struct pin *pin = CONTAINER_OF(node, struct pin, node);
        uint8_t row[ROW_SIZE];
        struct key key = key_pin(pin->from);
        hash += machine_item_hash(KEY_PIN, key_slice(&key), row_encode(pin, row));
    }
    return hash;
}

void pins_close(struct machine *machine)
{
    MAP_FOREACH(node, &machine->pins)
    {
        free(CONTAINER_OF(node, struct pin, node));
    }
    map_close(&machine->pins);
}
