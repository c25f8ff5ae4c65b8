/* Golden transcripts depend on when this file hashes and checkpoints. */
#include "tests/formats/transcript.h"

#include "broker/machine/machine.h"
#include "broker/machine/state/feature.h"
#include "common/base/bytes.h"

enum { RECORD_HEADER_SIZE = 5, ENTRY_PREFIX_SIZE = 16, CHECKPOINTS = 6, HASHES = 48 };

struct replay {
    struct kv *kv;
    struct machine *machine;
    struct buf *out;
};

bool transcript_next(struct slice *rest, struct transcript_record *record)
{
    if (rest->size == 0) {
        return false;
    }
    ASSERT(rest->size >= RECORD_HEADER_SIZE);
    size_t size = le32_get(rest->data + 1);
    ASSERT(size <= rest->size - RECORD_HEADER_SIZE);
    record->kind = (enum transcript_kind)rest->data[0];
    record->body = slice_of(rest->data + RECORD_HEADER_SIZE, size);
    *rest = slice_from(*rest, RECORD_HEADER_SIZE + size);
    return true;
}

void transcript_put(struct buf *out, enum transcript_kind kind, struct slice body)
{
    buf_put_u8(out, (uint8_t)kind);
    buf_put_le32(out, (uint32_t)body.size);
    buf_put(out, body.data, body.size);
}

static void put_result(void *context, uint32_t ordinal, const struct operation *operation,
                       const struct operation_result *result)
{
    struct replay *replay = context;
    (void)ordinal;
    const uint8_t body[] = {(uint8_t)operation->type, operation->version, (uint8_t)result->status,
                            (uint8_t)machine_feature_level(replay->machine)};
    transcript_put(replay->out, TRANSCRIPT_RESULT, slice_of(body, sizeof body));
}

static void put_hash(struct replay *replay)
{
    uint8_t body[8];
    le64_put(body, machine_hash(replay->machine));
    transcript_put(replay->out, TRANSCRIPT_HASH, slice_of(body, sizeof body));
}

static void put_checkpoint(struct replay *replay)
{
    struct kv_batch *batch = machine_checkpoint(replay->machine);
    enum status written = kv_write(replay->kv, batch);
    kv_batch_free(batch);
    machine_checkpoint_written(replay->machine);

    struct kv_iterator *rows = kv_iterate(replay->kv, slice_text(""), slice_text("\xff"));
    struct slice key;
    struct slice value;
    while (kv_iterator_next(rows, &key, &value)) {
        transcript_put(replay->out, TRANSCRIPT_KEY, key);
        transcript_put(replay->out, TRANSCRIPT_VALUE, value);
    }
    enum status read = kv_iterator_close(rows);
    ASSERT(written == STATUS_OK && read == STATUS_OK);
}

static void restart(struct replay *replay)
{
    struct machine_events events = {.context = replay, .on_result = put_result};
    char *error = NULL;
    machine_close(replay->machine);
    if (machine_open(replay->kv, &events, &replay->machine, &error) != STATUS_OK) {
        FATAL("%s", error);
    }
    put_hash(replay);
}

void transcript_write(struct slice records, struct buf *out)
{
    struct transcript_record record;
    size_t count = 0;
    for (struct slice rest = records; transcript_next(&rest, &record);) {
        count += record.kind == TRANSCRIPT_ENTRY;
    }
    struct replay replay = {.kv = kv_open_memory(), .out = out};
    restart(&replay);
    for (size_t left = count; transcript_next(&records, &record);) {
        if (record.kind != TRANSCRIPT_ENTRY) {
            continue;
        }
        transcript_put(out, TRANSCRIPT_ENTRY, record.body);
        machine_apply(replay.machine, le64_get(record.body.data), le64_get(record.body.data + 8),
                      slice_from(record.body, ENTRY_PREFIX_SIZE));
        left--;
        if (left % (count / HASHES + 1) == 0) {
            put_hash(&replay);
        }
        if (left % (count / CHECKPOINTS + 1) == 0) {
            put_checkpoint(&replay);
            restart(&replay);
        }
    }
    machine_close(replay.machine);
    kv_close(replay.kv);
}
