#include "common/remoting/mirror/mirror_protocol.h"

#include "common/base/check.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

enum { RECORD_NUMBERS_SIZE = 42 };

/* An operator may abort or promote in any phase before the switch. */
#define PROMOTION (STATE_BIT(MIRROR_DONE) | STATE_BIT(MIRROR_PROMOTING))
#define WAYS_OUT (STATE_BIT(MIRROR_ABORTING) | PROMOTION)

const struct state_rule mirror_phases[MIRROR_PHASE_COUNT] = {
    [MIRROR_NONE] = {"none", STATE_BIT(MIRROR_COPYING)},
    [MIRROR_COPYING] = {"copying", STATE_BIT(MIRROR_FENCING) | WAYS_OUT},
    [MIRROR_FENCING] = {"fencing", STATE_BIT(MIRROR_DRAINING) | WAYS_OUT},
    [MIRROR_DRAINING] = {"draining",
                         STATE_BIT(MIRROR_CARRYING) | STATE_BIT(MIRROR_TAKING_OVER) | WAYS_OUT},
    [MIRROR_CARRYING] = {"carrying",
                         STATE_BIT(MIRROR_VERIFYING) | STATE_BIT(MIRROR_DRAINING) | WAYS_OUT},
    [MIRROR_VERIFYING] = {"verifying",
                          STATE_BIT(MIRROR_SWITCHING) | STATE_BIT(MIRROR_DRAINING) | WAYS_OUT},
    [MIRROR_SWITCHING] = {"switching", STATE_BIT(MIRROR_DONE)},
    [MIRROR_DONE] = {"done", STATE_BIT(MIRROR_FINISHED) | STATE_BIT(MIRROR_COPYING)},
    [MIRROR_ABORTING] = {"aborting",
                         STATE_BIT(MIRROR_COPYING) | STATE_BIT(MIRROR_STOPPED) | PROMOTION},
    [MIRROR_STOPPED] = {"stopped", STATE_BIT(MIRROR_COPYING) | PROMOTION},
    [MIRROR_FINISHED] = {"finished", STATE_BIT(MIRROR_COPYING)},
    [MIRROR_PROMOTING] = {"promoting", STATE_BIT(MIRROR_TAKING_OVER) | STATE_BIT(MIRROR_ABORTING) |
                                           STATE_BIT(MIRROR_DONE)},
    [MIRROR_TAKING_OVER] = {"taking-over", 0},
};

bool mirror_phase_parse(struct slice name, enum mirror_phase *phase)
{
    for (int i = 0; i < MIRROR_PHASE_COUNT; i++) {
        if (slice_equals_text(name, mirror_phases[i].name)) {
            *phase = (enum mirror_phase)i;
            return true;
        }
    }
    return false;
}

static void put_name(struct buf *out, struct slice name)
{
    ASSERT(name.size <= UINT8_MAX);
    buf_put_u8(out, (uint8_t)name.size);
    buf_put_slice(out, name);
}

void mirror_record_put(const struct mirror_record *record, struct buf *out)
{
    buf_put_u8(out, (uint8_t)record->kind);
    buf_put_u8(out, record->flags);
    buf_put_le32(out, record->count);
    buf_put_le32(out, (uint32_t)record->queue_id);
    buf_put_le64(out, record->key);
    buf_put_le64(out, (uint64_t)record->offset);
    buf_put_le64(out, record->time_ms);
    buf_put_le64(out, record->delay_ms);
    put_name(out, record->group);
    put_name(out, record->topic);
    put_name(out, record->lite);
    buf_put_le32(out, (uint32_t)record->message.size);
    buf_put_slice(out, record->message);
}

/* Takes a field that is preceded by its size, which has `prefix` bytes (1 or 4). */
static bool take_sized(struct slice *rest, size_t prefix, struct slice *out)
{
    if (rest->size < prefix) {
        return false;
    }
    size_t size = prefix == 1 ? rest->data[0] : le32_get(rest->data);
    if (size > rest->size - prefix) {
        return false;
    }
    *out = slice_of(rest->data + prefix, size);
    *rest = slice_from(*rest, prefix + size);
    return true;
}

enum status mirror_record_next(struct slice *body, struct mirror_record *record)
{
    const uint8_t *at = body->data;
    if (body->size == 0) {
        return STATUS_NOT_FOUND;
    }
    if (body->size < RECORD_NUMBERS_SIZE || at[0] < MIRROR_OFFSET || at[0] > MIRROR_POPS_CLEAR ||
        at[1] >= 2 * MIRROR_ORDERED) {
        return STATUS_MALFORMED;
    }
    *record = (struct mirror_record){
        .kind = (enum mirror_record_kind)at[0],
        .flags = at[1],
        .count = le32_get(at + 2),
        .queue_id = (int32_t)le32_get(at + 6),
        .key = le64_get(at + 10),
        .offset = (int64_t)le64_get(at + 18),
        .time_ms = le64_get(at + 26),
        .delay_ms = le64_get(at + 34),
    };
    struct slice rest = slice_from(*body, RECORD_NUMBERS_SIZE);
    if (!take_sized(&rest, 1, &record->group) || !take_sized(&rest, 1, &record->topic) ||
        !take_sized(&rest, 1, &record->lite) || !take_sized(&rest, 4, &record->message)) {
        return STATUS_MALFORMED;
    }
    *body = rest;
    return STATUS_OK;
}

uint64_t mirror_checksum(const struct message *message)
{
    uint8_t fields[48];
    le64_put(fields, (uint64_t)message->queue_offset);
    le64_put(fields + 8, (uint64_t)message->store_time_ms);
    le64_put(fields + 16, (uint64_t)message->born_time_ms);
    le32_put(fields + 24, (uint32_t)message->flag);
    le32_put(fields + 28, (uint32_t)message->reconsume_times);
    le32_put(fields + 32, message->body_crc);
    le32_put(fields + 36, (uint32_t)message->body.size);
    le64_put(fields + 40, XXH3_64bits(message->properties.data, message->properties.size));
    return XXH3_64bits(fields, sizeof fields);
}
