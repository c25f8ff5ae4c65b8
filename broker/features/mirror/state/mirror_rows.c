/* Encodes and stores the mirror's state as rows of the store; docs/internals/storage.md has their
 * layout. */
#include "broker/features/mirror/state/mirror_internal.h"

#include <stdlib.h>

enum { STATE_FLAGS_SIZE = 4, QUEUE_VALUE_SIZE = 24, CARRIED_VALUE_SIZE = 25 };
enum { BY_TIME_KEY_SIZE = 18 };
enum { FLAG_PROMOTED = 1, FLAG_STANDBY = 2 };

/* The 64-bit members of struct mirror, in the order in which its row stores them. */
static const size_t numbers[] = {
    offsetof(struct mirror, id),
    offsetof(struct mirror, started_ms),
    offsetof(struct mirror, phase_ms),
    offsetof(struct mirror, switched_ms),
    offsetof(struct mirror, rate),
    offsetof(struct mirror, notes_revision),
    offsetof(struct mirror, source_version),
    offsetof(struct mirror, source_end),
    offsetof(struct mirror, half_first),
    offsetof(struct mirror, carried_half_end),
    offsetof(struct mirror, import_end),
    offsetof(struct mirror, messages),
    offsetof(struct mirror, bytes),
    offsetof(struct mirror, last_store_ms),
    offsetof(struct mirror, gaps),
    offsetof(struct mirror, gap_messages),
    offsetof(struct mirror, dropped_messages),
    offsetof(struct mirror, halves),
    offsetof(struct mirror, delays),
    offsetof(struct mirror, pops),
};

enum {
    NUMBER_COUNT = sizeof numbers / sizeof numbers[0],
    STATE_SIZE = STATE_FLAGS_SIZE + (8 * NUMBER_COUNT),
    OWNED_STATE_SIZE = STATE_SIZE + 8, /* The row's size while the fence has an owner. */
};

static struct key key_of(enum key_family family, uint8_t kind)
{
    struct key key = key_family_first(family);
    key.bytes[key.size++] = kind;
    return key;
}

static void key_append(struct key *key, uint64_t number)
{
    be64_put(key->bytes + key->size, number);
    key->size += 8;
}

/* --- Resident rows ------------------------------------------------------------------------ */

struct mirror *mirror_open(void)
{
    return mem_zalloc(sizeof(struct mirror));
}

const struct mirror *machine_mirror(const struct machine *machine)
{
    return machine->mirror;
}

static struct buf *text_of(struct mirror *mirror, enum mirror_row row)
{
    ASSERT(row > ROW_STATE && row < MIRROR_ROWS);
    if (row == ROW_SOURCE) {
        return &mirror->source;
    }
    return row == ROW_NOTES ? &mirror->notes : &mirror->displace;
}

void mirror_touch(struct machine *machine)
{
    machine->dirty_size += (machine->mirror->dirty & 1U << ROW_STATE) == 0 ? STATE_SIZE : 0;
    machine->mirror->dirty |= 1U << ROW_STATE;
}

void mirror_set_text(struct machine *machine, enum mirror_row row, struct slice text)
{
    struct buf *kept = text_of(machine->mirror, row);
    buf_clear(kept);
    buf_put_slice(kept, text);
    machine->mirror->dirty |= 1U << row;
    machine->dirty_size += text.size;
    mirror_touch(machine);
}

static struct slice state_encode(const struct mirror *mirror, uint8_t to[OWNED_STATE_SIZE])
{
    to[0] = (uint8_t)mirror->phase;
    to[1] = (uint8_t)mirror->fence;
    to[2] = mirror->stop;
    to[3] = (mirror->promoted ? FLAG_PROMOTED : 0) | (mirror->standby ? FLAG_STANDBY : 0);
    for (size_t i = 0; i < NUMBER_COUNT; i++) {
        uint64_t number;
        memcpy(&number, (const uint8_t *)mirror + numbers[i], sizeof number);
        le64_put(to + STATE_FLAGS_SIZE + (8 * i), number);
    }
    le64_put(to + STATE_SIZE, mirror->fence_owner);
    return slice_of(to, mirror->fence_owner != 0 ? OWNED_STATE_SIZE : STATE_SIZE);
}

static enum status state_decode(struct slice value, struct mirror *mirror)
{
    bool owned = value.size == OWNED_STATE_SIZE;
    if ((value.size != STATE_SIZE && !owned) || value.data[0] >= MIRROR_PHASE_COUNT ||
        value.data[1] > FENCE_REPLACED) {
        return STATUS_CORRUPT;
    }
    mirror->phase = (enum mirror_phase)value.data[0];
    mirror->fence = (enum mirror_fence)value.data[1];
    mirror->fence_owner = owned ? le64_get(value.data + STATE_SIZE) : 0;
    mirror->stop = value.data[2] != 0;
    mirror->promoted = (value.data[3] & FLAG_PROMOTED) != 0;
    mirror->standby = (value.data[3] & FLAG_STANDBY) != 0;
    for (size_t i = 0; i < NUMBER_COUNT; i++) {
        uint64_t number = le64_get(value.data + STATE_FLAGS_SIZE + (8 * i));
        memcpy((uint8_t *)mirror + numbers[i], &number, sizeof number);
    }
    return STATUS_OK;
}

enum status mirror_load(struct machine *machine, struct slice key, struct slice value)
{
    if (key.size != 2 || key.data[1] >= MIRROR_ROWS) {
        return STATUS_CORRUPT;
    }
    if (key.data[1] == ROW_STATE) {
        return state_decode(value, machine->mirror);
    }
    buf_put_slice(text_of(machine->mirror, (enum mirror_row)key.data[1]), value);
    return STATUS_OK;
}

void mirror_checkpoint(struct machine *machine, struct kv_batch *batch)
{
    struct mirror *mirror = machine->mirror;
    uint8_t state[OWNED_STATE_SIZE];
    for (unsigned row = ROW_STATE; row < MIRROR_ROWS; row++) {
        if ((mirror->dirty >> row & 1) == 0) {
            continue;
        }
        struct key key = key_of(KEY_MIRROR, (uint8_t)row);
        struct slice value = row == ROW_STATE ? state_encode(mirror, state)
                                              : buf_slice(text_of(mirror, (enum mirror_row)row));
        if (value.size > 0) {
            kv_batch_put(batch, key_slice(&key), value);
        } else {
            kv_batch_delete(batch, key_slice(&key));
        }
    }
    mirror->dirty = 0;
}

/* Only the size of the source's description is hashed, because it holds a secret. */
uint64_t mirror_hash(const struct machine *machine)
{
    const struct mirror *mirror = machine->mirror;
    uint8_t state[OWNED_STATE_SIZE];
    if (mirror->phase == MIRROR_NONE && mirror->fence == FENCE_NONE) {
        return 0;
    }
    return machine_item_hash(KEY_MIRROR, slice_of(NULL, 0), state_encode(mirror, state)) +
           machine_item_hash(KEY_MIRROR, buf_slice(&mirror->displace), buf_slice(&mirror->notes)) +
           mirror->source.size;
}

void mirror_close(struct machine *machine)
{
    buf_close(&machine->mirror->source);
    buf_close(&machine->mirror->notes);
    buf_close(&machine->mirror->displace);
    free(machine->mirror);
}

/* --- Queues ------------------------------------------------------------------------------- */

/* With `end` 0, returns the lower bound of the keys of a topic's queues; with 1, the upper
 * bound. */
static struct key key_of_topic(struct slice topic, uint8_t end)
{
    struct key key = key_family_first(KEY_MIRRORED_QUEUE);
    ASSERT(topic.size <= NAME_MAX_SIZE);
    if (topic.size > 0) {
        memcpy(key.bytes + key.size, topic.data, topic.size);
    }
    key.size += (uint32_t)topic.size;
    key.bytes[key.size++] = end;
    return key;
}

static struct key key_of_queue(struct slice topic, int32_t queue_id)
{
    struct key key = key_of_topic(topic, 0);
    be32_put(key.bytes + key.size, (uint32_t)queue_id);
    key.size += 4;
    return key;
}

static enum status queue_decode(const struct machine *machine, struct slice value,
                                struct mirrored_queue *out)
{
    if (value.size != QUEUE_VALUE_SIZE) {
        return paged_contradiction(machine);
    }
    out->since = (int64_t)le64_get(value.data);
    out->checksum = le64_get(value.data + 8);
    out->latest_ms = le64_get(value.data + 16);
    return STATUS_OK;
}

enum status mirrored_queue_read(const struct machine *machine, struct slice topic, int32_t queue_id,
                                struct mirrored_queue *out)
{
    struct key key = key_of_queue(topic, queue_id);
    struct slice value;
    *out = (struct mirrored_queue){.topic = topic, .queue_id = queue_id};
    enum status status = paged_get(machine, key_slice(&key), &value);
    return status == STATUS_OK ? queue_decode(machine, value, out) : status;
}

void mirrored_queue_write(struct machine *machine, const struct mirrored_queue *queue)
{
    struct key key = key_of_queue(queue->topic, queue->queue_id);
    uint8_t value[QUEUE_VALUE_SIZE];
    le64_put(value, (uint64_t)queue->since);
    le64_put(value + 8, queue->checksum);
    le64_put(value + 16, queue->latest_ms);
    paged_put(machine, key_slice(&key), slice_of(value, sizeof value));
}

void mirrored_queues_begin(struct paged_walk *walk, const struct machine *machine,
                           struct slice topic, bool onwards, uint32_t ahead)
{
    struct key from = key_of_topic(topic, onwards);
    struct key to = onwards ? key_family_end(KEY_MIRRORED_QUEUE) : key_of_topic(topic, 1);
    paged_walk_begin(walk, machine, key_slice(&from), key_slice(&to), ahead);
}

enum status mirrored_queues_next(struct paged_walk *walk, struct mirrored_queue *out)
{
    enum { AROUND_NAME = 1 + 1 + 4 };
    struct slice key;
    struct slice value;
    enum status status = paged_walk_next(walk, &key, &value);
    if (status != STATUS_OK) {
        return status;
    }
    if (key.size <= AROUND_NAME || key.size > AROUND_NAME + NAME_MAX_SIZE) {
        return paged_contradiction(walk->machine);
    }
    out->topic = slice_of(key.data + 1, key.size - AROUND_NAME);
    out->queue_id = (int32_t)be32_get(key.data + key.size - 4);
    return queue_decode(walk->machine, value, out);
}

void mirror_delete_topic(struct machine *machine, struct topic *deleted)
{
    struct slice topic = name_slice(&deleted->name);
    if (machine->mirror->phase != MIRROR_NONE && machine->mirror->phase != MIRROR_FINISHED) {
        struct key from = key_of_topic(topic, 0);
        struct key to = key_of_topic(topic, 1);
        paged_delete_range(machine, key_slice(&from), key_slice(&to));
    }
}

/* --- Carried messages --------------------------------------------------------------------- */

static struct key key_by_key(uint64_t source_key)
{
    struct key key = key_of(KEY_CARRIED, CARRIED_BY_KEY);
    key_append(&key, source_key);
    return key;
}

static struct key key_by_time(struct carried_place place)
{
    struct key key = key_of(KEY_CARRIED, CARRIED_BY_TIME);
    key_append(&key, place.due_ms);
    key_append(&key, place.key);
    return key;
}

enum status machine_carried_find(const struct machine *machine, uint64_t key, struct carried *out)
{
    struct key by_key = key_by_key(key);
    struct slice value;
    enum status status = paged_get(machine, key_slice(&by_key), &value);
    if (status != STATUS_OK) {
        return status;
    }
    if (value.size != CARRIED_VALUE_SIZE ||
        (value.data[0] != MIRROR_HALF && value.data[0] != MIRROR_DELAY)) {
        return paged_contradiction(machine);
    }
    *out = (struct carried){(enum mirror_record_kind)value.data[0], le64_get(value.data + 1),
                            (int64_t)le64_get(value.data + 9), le64_get(value.data + 17)};
    return STATUS_OK;
}

void carried_write(struct machine *machine, uint64_t key, const struct carried *carried)
{
    uint8_t value[CARRIED_VALUE_SIZE] = {(uint8_t)carried->kind};
    le64_put(value + 1, carried->position);
    le64_put(value + 9, (uint64_t)carried->half_offset);
    le64_put(value + 17, carried->due_ms);
    struct key row = key_by_key(key);
    paged_add(machine, key_slice(&row), slice_of(value, sizeof value));
    row = key_by_time((struct carried_place){carried->due_ms, key});
    paged_add(machine, key_slice(&row), slice_text(""));
    *(carried->kind == MIRROR_HALF ? &machine->mirror->halves : &machine->mirror->delays) += 1;
}

void carried_delete(struct machine *machine, uint64_t key, const struct carried *carried)
{
    struct key row = key_by_key(key);
    paged_delete(machine, key_slice(&row));
    row = key_by_time((struct carried_place){carried->due_ms, key});
    paged_delete(machine, key_slice(&row));
    *(carried->kind == MIRROR_HALF ? &machine->mirror->halves : &machine->mirror->delays) -= 1;
}

void carried_begin(struct paged_walk *walk, const struct machine *machine,
                   struct carried_place from, uint32_t ahead)
{
    struct key first = key_by_time(from);
    struct key end = key_of(KEY_CARRIED, CARRIED_BY_TIME + 1);
    paged_walk_begin(walk, machine, key_slice(&first), key_slice(&end), ahead);
}

enum status carried_next(struct paged_walk *walk, struct carried_place *out)
{
    struct slice key;
    struct slice value;
    enum status status = paged_walk_next(walk, &key, &value);
    if (status != STATUS_OK) {
        return status;
    }
    if (key.size != BY_TIME_KEY_SIZE) {
        return paged_contradiction(walk->machine);
    }
    *out = (struct carried_place){be64_get(key.data + 2), be64_get(key.data + 10)};
    return STATUS_OK;
}

void mirror_rows_delete(struct machine *machine)
{
    // The rows belong to a mirror that has just finished, or that a new one has just replaced.
    ASSERT(machine->mirror->phase == MIRROR_FINISHED || machine->mirror->phase == MIRROR_COPYING);
    const enum key_family families[] = {KEY_CARRIED, KEY_MIRRORED_QUEUE};
    for (size_t i = 0; i < sizeof families / sizeof families[0]; i++) {
        struct key from = key_family_first(families[i]);
        struct key to = key_family_end(families[i]);
        paged_delete_range(machine, key_slice(&from), key_slice(&to));
    }
}
