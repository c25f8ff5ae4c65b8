/* A pin is a visible message that keeps an earlier log segment, because its body lies there. Pins
 * are listed so that the leader can relocate them.
 *
 * From feature level 3 on, an index entry names a body by its original position, and a read looks
 * up where the body is now. A copy lies after the operation that made its message visible, so it
 * outlasts that operation and pins nothing. Pins and the positions of copies are paged rows, which
 * are deleted by range together with their segments. */
#include "broker/machine/paged/paged.h"
#include "broker/machine/segments/segment_tally.h"

enum { ROW_PIN = 0, ROW_COPY = 1 };
enum { PIN_KEY_SIZE = 2 + 8 + 8, PIN_SIZE = 16, COPY_SIZE = 8 };

static struct key key_of(uint8_t kind, uint64_t number)
{
    struct key key = key_family_first(KEY_PIN);
    key.bytes[key.size] = kind;
    be64_put(key.bytes + key.size + 1, number);
    key.size += 1 + 8;
    return key;
}

static struct key key_pin(struct pin_id pin)
{
    struct key key = key_of(ROW_PIN, pin.segment);
    be64_put(key.bytes + key.size, pin.from);
    key.size += 8;
    return key;
}

static enum status pin_decode(const struct machine *machine, struct slice value,
                              struct index_entry *out)
{
    if (value.size != PIN_SIZE) {
        return paged_contradiction(machine);
    }
    *out = (struct index_entry){
        .position = le64_get(value.data),
        .body_position = machine_body_position(machine, le64_get(value.data)),
        .size = le32_get(value.data + 8),
        .crc = le32_get(value.data + 12),
    };
    return STATUS_OK;
}

/* --- Pins --------------------------------------------------------------------------------- */

uint64_t body_refer(struct machine *machine, const struct hidden_message *message, uint64_t from)
{
    uint64_t body = machine_body_position(machine, message->position);
    if (!machine_has(machine, CAPABILITY_VISIBLE_RELOCATION)) {
        segment_refer(machine, body, from);
        return body;
    }
    if (from / SEGMENT_SIZE - body / SEGMENT_SIZE < PIN_DISTANCE_MIN) {
        segment_refer(machine, body, from);
        return message->position;
    }
    uint8_t row[PIN_SIZE];
    le64_put(row, message->position);
    le32_put(row + 8, message->size);
    le32_put(row + 12, message->crc);
    struct key key = key_pin((struct pin_id){body / SEGMENT_SIZE, from});
    paged_add(machine, key_slice(&key), slice_of(row, sizeof row));
    struct segment_tally *tally = segment_tally_change(machine, body);
    tally->has_pin_rows = true;
    pin_spans_add(&tally->pins, from, message->size);
    return message->position;
}

enum status pin_get(const struct machine *machine, struct pin_id pin, struct index_entry *out)
{
    const struct segment *segment = pin.segment > machine_segment_newest(machine)
                                        ? NULL
                                        : segment_at(machine, pin.segment * SEGMENT_SIZE);
    if (segment == NULL || !segment->tally.has_pin_rows) {
        return STATUS_NOT_FOUND;
    }
    struct slice value;
    struct key key = key_pin(pin);
    enum status status = paged_get(machine, key_slice(&key), &value);
    if (status != STATUS_OK) {
        return status;
    }
    return pin_decode(machine, value, out);
}

void pin_foresee(const struct machine *machine, const struct operation *operation)
{
    struct slice value;
    struct key key = key_pin(operation->relocate.pin);
    enum status status = paged_get(machine, key_slice(&key), &value);
    (void)status; // The current index_scope records a miss or an error.
}

bool pin_delete(struct machine *machine, struct pin_id pin, uint32_t size)
{
    struct key key = key_pin(pin);
    paged_delete(machine, key_slice(&key));
    struct segment_tally *tally = segment_tally_change(machine, pin.segment * SEGMENT_SIZE);
    return pin_spans_remove(&tally->pins, pin.from, size) && pin.from >= machine->meta.cut_position;
}

static uint32_t list_pins(const struct machine *machine, struct pin_id first, uint32_t max,
                          struct index_entry *out, struct pin_id *pins)
{
    struct key from = key_pin(first);
    struct key to = key_of(ROW_PIN, first.segment + 1);
    struct paged_walk walk;
    struct slice key;
    struct slice value;
    uint32_t count = 0;
    paged_walk_begin(&walk, machine, key_slice(&from), key_slice(&to), max);
    while (count < max && paged_walk_next(&walk, &key, &value) == STATUS_OK &&
           (key.size == PIN_KEY_SIZE ? pin_decode(machine, value, &out[count])
                                     : paged_contradiction(machine)) == STATUS_OK) {
        pins[count++] = (struct pin_id){first.segment, be64_get(key.data + PIN_KEY_SIZE - 8)};
    }
    return count;
}

uint32_t machine_pinning_messages(const struct machine *machine, uint64_t end, uint64_t position,
                                  uint32_t max, struct index_entry *out, struct pin_id *pins)
{
    const struct segment *segment;
    for (uint64_t at = machine->meta.log_first;
         at < end && (segment = segment_at(machine, at)) != NULL; at += SEGMENT_SIZE) {
        const struct pin_span *span = pin_spans_reaching(&segment->tally.pins, position);
        if (span != NULL) {
            const struct pin_id first = {at / SEGMENT_SIZE, span->first};
            return list_pins(machine, first, max, out, pins);
        }
    }
    return 0;
}

void pins_cut(struct machine *machine)
{
    uint64_t position = machine->meta.cut_position;
    for (uint64_t at = machine->meta.log_first; at < position; at += SEGMENT_SIZE) {
        if (pin_spans_cut(&segment_at(machine, at)->tally.pins, position)) {
            segment_tally_change(machine, at);
        }
    }
}

/* --- Copies ------------------------------------------------------------------------------- */

void copy_add(struct machine *machine, uint64_t position, uint64_t body)
{
    uint8_t row[COPY_SIZE];
    le64_put(row, body);
    struct key key = key_of(ROW_COPY, position);
    paged_put(machine, key_slice(&key), slice_of(row, sizeof row));
    struct segment_tally *tally = segment_tally_change(machine, body);
    if (tally->copied_from == 0 || position < tally->copied_from) {
        tally->copied_from = position;
    }
}

bool machine_body_is_paged(const struct machine *machine, uint64_t position)
{
    return machine_has(machine, CAPABILITY_VISIBLE_RELOCATION) &&
           machine_body_position(machine, position) < machine->meta.log_first;
}

enum status machine_body_find(const struct machine *machine, uint64_t position, uint64_t *body)
{
    *body = machine_body_position(machine, position);
    if (!machine_body_is_paged(machine, position)) {
        return STATUS_OK;
    }
    struct slice value;
    struct key key = key_of(ROW_COPY, position);
    enum status status = paged_get(machine, key_slice(&key), &value);
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    if (value.size != COPY_SIZE) {
        return paged_contradiction(machine);
    }
    *body = le64_get(value.data);
    return STATUS_OK;
}

/* --- Deleting pins and copies ------------------------------------------------------------- */

static void delete_below(struct machine *machine, uint8_t kind, uint64_t from, uint64_t to)
{
    struct key first = key_of(kind, from);
    struct key end = key_of(kind, to);
    paged_delete_range(machine, key_slice(&first), key_slice(&end));
}

void pins_drop(struct machine *machine, size_t count)
{
    uint64_t first = machine->meta.log_first / SEGMENT_SIZE;
    bool pins = false;
    uint64_t dropped_from = UINT64_MAX;
    // Future copies can only be of messages in the segments that stay.
    uint64_t kept_from = (first + count) * SEGMENT_SIZE;
    for (size_t i = 0; i < machine->segment_count; i++) {
        const struct segment_tally *tally = &machine->segments[i].tally;
        uint64_t *lowest = i < count ? &dropped_from : &kept_from;
        ASSERT(i >= count || tally->pins.count == 0);
        pins = pins || (i < count && tally->has_pin_rows);
        if (tally->copied_from != 0 && tally->copied_from < *lowest) {
            *lowest = tally->copied_from;
        }
    }
    if (pins) {
        delete_below(machine, ROW_PIN, first, first + count);
    }
    // Keep the rows from kept_from on. They are deleted with the segment that holds the copy of the
    // message at kept_from.
    if (dropped_from < kept_from) {
        delete_below(machine, ROW_COPY, dropped_from, kept_from);
    }
}
