/* The paged rows of delayed messages; docs/internals/storage.md has their layout. */
#include "broker/machine/delays/delay_rows.h"

#include "broker/machine/segments/segment_tally.h"

enum { PLACE_IN_LOG = 0, PLACE_PARKED = 1 };
enum { SCHEDULE_KEY_SIZE = 1 + 3 * 8, ROW_FIXED_SIZE = 25 };
enum { FLAG_RECALLABLE = 1, FLAG_PARKED = 2 };

static void key_append(struct key *key, uint64_t number)
{
    be64_put(key->bytes + key->size, number);
    key->size += 8;
}

struct key key_schedule(uint64_t topic_id, uint64_t due_ms, uint64_t position)
{
    struct key key = key_family_first(KEY_SCHEDULE);
    key_append(&key, topic_id);
    key_append(&key, due_ms);
    key_append(&key, position);
    return key;
}

static struct key key_place(uint8_t kind, uint64_t position)
{
    struct key key = key_family_first(KEY_DELAY_PLACE);
    key.bytes[key.size++] = kind;
    key_append(&key, position);
    return key;
}

struct key key_place_in_log(uint64_t body_position)
{
    return key_place(PLACE_IN_LOG, body_position);
}

struct key key_place_parked(uint64_t position)
{
    return key_place(PLACE_PARKED, position);
}

struct key key_parked_message(uint64_t position)
{
    struct key key = key_family_first(KEY_PARKED_MESSAGE);
    key_append(&key, position);
    return key;
}

static struct slice row_encode(const struct delayed_row *row, bool parked, uint8_t *to)
{
    le32_put(to, row->size);
    le32_put(to + 4, row->crc);
    le32_put(to + 8, (uint32_t)row->queue_id);
    le32_put(to + 12, (uint32_t)row->tags_hash);
    le64_put(to + 16, row->stored_ms);
    to[24] = (uint8_t)((row->recallable ? FLAG_RECALLABLE : 0) | (parked ? FLAG_PARKED : 0));
    for (size_t i = 0; i < row->key_count; i++) {
        le64_put(to + ROW_FIXED_SIZE + 8 * i, row->keys[i]);
    }
    return slice_of(to, ROW_FIXED_SIZE + 8 * (size_t)row->key_count);
}

static enum status row_decode(const struct machine *machine, struct slice key, struct slice value,
                              struct waiting *out)
{
    struct delayed_row *row = &out->row;
    size_t keys_size = value.size - ROW_FIXED_SIZE;
    if (key.size != SCHEDULE_KEY_SIZE || value.size < ROW_FIXED_SIZE || keys_size % 8 != 0 ||
        keys_size > sizeof row->keys) {
        return paged_contradiction(machine);
    }
    row->topic_id = be64_get(key.data + 1);
    row->due_ms = be64_get(key.data + 9);
    row->position = be64_get(key.data + 17);
    row->size = le32_get(value.data);
    row->crc = le32_get(value.data + 4);
    row->queue_id = (int32_t)le32_get(value.data + 8);
    row->tags_hash = (int32_t)le32_get(value.data + 12);
    row->stored_ms = le64_get(value.data + 16);
    row->recallable = (value.data[24] & FLAG_RECALLABLE) != 0;
    row->key_count = (uint32_t)(keys_size / 8);
    for (size_t i = 0; i < row->key_count; i++) {
        row->keys[i] = le64_get(value.data + ROW_FIXED_SIZE + 8 * i);
    }
    out->parked = (value.data[24] & FLAG_PARKED) != 0;
    out->resident = NULL;
    return STATUS_OK;
}

/* --- Reading ------------------------------------------------------------------------------ */

enum status waiting_get(const struct machine *machine, const struct key *scheduled,
                        struct waiting *out)
{
    struct slice value;
    enum status status = paged_get(machine, key_slice(scheduled), &value);
    if (status != STATUS_OK) {
        return status;
    }
    return row_decode(machine, key_slice(scheduled), value, out);
}

enum status waiting_next(struct paged_walk *walk, struct waiting *out)
{
    struct slice key;
    struct slice value;
    enum status status = paged_walk_next(walk, &key, &value);
    if (status != STATUS_OK) {
        return status;
    }
    return row_decode(walk->machine, key, value, out);
}

enum status waiting_at_place(const struct machine *machine, struct slice place, struct waiting *out)
{
    if (place.size != SCHEDULE_KEY_SIZE - 1) {
        return paged_contradiction(machine);
    }
    struct key key =
        key_schedule(be64_get(place.data), be64_get(place.data + 8), be64_get(place.data + 16));
    enum status status = waiting_get(machine, &key, out);
    return status == STATUS_NOT_FOUND ? paged_contradiction(machine) : status;
}

enum status waiting_find(const struct machine *machine, uint64_t position, struct waiting *out)
{
    if (resident_find(machine, position, out)) {
        return STATUS_OK;
    }
    if (!machine_has(machine, CAPABILITY_PAGED_DELAYS)) {
        return STATUS_NOT_FOUND;
    }
    struct slice place;
    uint64_t body = machine_body_position(machine, position);
    struct key key = key_place_in_log(body);
    enum status status = paged_get_at(machine, key_slice(&key), body, &place);
    if (status == STATUS_NOT_FOUND) {
        key = key_place(PLACE_PARKED, position);
        status = paged_get(machine, key_slice(&key), &place);
    }
    if (status != STATUS_OK) {
        return status;
    }
    status = waiting_at_place(machine, place, out);
    // Only a message's original position identifies it, not the position of a relocated copy.
    return status == STATUS_OK && out->row.position != position ? STATUS_NOT_FOUND : status;
}

void waiting_foresee_gone(const struct machine *machine, uint64_t position)
{
    const struct key keys[] = {key_place_in_log(machine_body_position(machine, position)),
                               key_place(PLACE_PARKED, position)};
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        struct slice place;
        enum status status = paged_get(machine, key_slice(&keys[i]), &place);
        (void)status; // The current index_scope records a miss or an error.
    }
}

/* --- Writing ------------------------------------------------------------------------------ */

static void write_rows(struct machine *machine, const struct delayed_row *row, bool parked,
                       const struct key *place)
{
    uint8_t bytes[ROW_FIXED_SIZE + sizeof row->keys];
    struct key key = key_schedule(row->topic_id, row->due_ms, row->position);
    (parked ? paged_put : paged_add)(machine, key_slice(&key), row_encode(row, parked, bytes));
    paged_add(machine, key_slice(place), slice_from(key_slice(&key), 1));
}

void waiting_add(struct machine *machine, const struct delayed_row *row)
{
    uint64_t body = machine_body_position(machine, row->position);
    struct key place = key_place_in_log(body);
    write_rows(machine, row, false, &place);
    segment_tally_hold(machine, body, row->size);
    delay_topic_add(machine, row);
}

static void leave_log(struct machine *machine, const struct delayed_row *row)
{
    uint64_t body = machine_body_position(machine, row->position);
    struct key place = key_place_in_log(body);
    paged_delete(machine, key_slice(&place));
    segment_tally_release(machine, body, row->size);
}

void waiting_park(struct machine *machine, const struct waiting *waiting, struct slice message)
{
    ASSERT(waiting->resident == NULL && !waiting->parked && message.size == waiting->row.size);
    struct delayed_row row = waiting->row;
    struct key place = key_place(PLACE_PARKED, row.position);
    struct key key = key_parked_message(row.position);
    row.crc = stored_message_crc(message);
    leave_log(machine, &row);
    write_rows(machine, &row, true, &place);
    paged_add(machine, key_slice(&key), message);
    delay_topics_count_parked(machine);
}

void waiting_delete(struct machine *machine, const struct waiting *waiting)
{
    const struct delayed_row *row = &waiting->row;
    struct key key = key_schedule(row->topic_id, row->due_ms, row->position);
    ASSERT(waiting->resident == NULL);
    paged_delete(machine, key_slice(&key));
    if (waiting->parked) {
        key = key_place(PLACE_PARKED, row->position);
        paged_delete(machine, key_slice(&key));
        key = key_parked_message(row->position);
        paged_delete(machine, key_slice(&key));
    } else {
        leave_log(machine, row);
    }
    delay_topic_remove(machine, row);
}
