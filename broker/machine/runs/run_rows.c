/* The store rows of history (queue_history.h): the runs of packed messages, and how much each topic
 * grew in each log segment.
 *
 *   W  topic id, queue id (4), end offset    u64 pack id, then the run
 *   Y  number of the segment                 for each topic that grew in it, u64 id and u64 bytes
 *   Z  enum pack_state_row (1), id           not paged: see pack_table.c and topic_history.c */
#include "broker/machine/machine_internal.h"
#include "broker/machine/paged/paged.h"
#include "broker/machine/runs/history_table.h"

enum { RUN_ROW_SIZE = 8 + PACK_RUN_SIZE, RUNS_AHEAD = LIMITS_PICK(16, 2) };

static void put_u64(struct key *key, uint64_t value)
{
    be64_put(key->bytes + key->size, value);
    key->size += 8;
}

static void put_u32(struct key *key, uint32_t value)
{
    be32_put(key->bytes + key->size, value);
    key->size += 4;
}

struct key key_pack_run(uint64_t topic_id, int32_t queue_id, int64_t end)
{
    struct key key = key_family_first(KEY_PACK_RUN);
    put_u64(&key, topic_id);
    put_u32(&key, (uint32_t)queue_id);
    put_u64(&key, (uint64_t)end);
    return key;
}

struct key key_segment_usage(uint64_t segment)
{
    struct key key = key_family_first(KEY_SEGMENT_USAGE);
    put_u64(&key, segment);
    return key;
}

struct key key_history_row(enum pack_state_row kind, uint64_t id)
{
    struct key key = key_family_first(KEY_PACK_STATE);
    key.bytes[key.size++] = (uint8_t)kind;
    put_u64(&key, id);
    return key;
}

/* --- Runs --------------------------------------------------------------------------------- */

void run_put(struct machine *machine, const struct pack_run *run)
{
    uint8_t row[RUN_ROW_SIZE];
    struct key key = key_pack_run(run->topic_id, run->queue_id, pack_run_end(run));
    le64_put(row, run->pack_id);
    pack_run_encode(run, row + 8);
    paged_put(machine, key_slice(&key), slice_of(row, sizeof row));
}

enum status run_row_decode(const struct machine *machine, struct slice value, struct pack_run *run)
{
    if (value.size != RUN_ROW_SIZE || !pack_run_decode(value.data + 8, run)) {
        return paged_contradiction(machine);
    }
    run->pack_id = le64_get(value.data);
    bool whole =
        run->pack_id == 0 || (run->block.size > 0 && machine_has_pack(machine, run->pack_id));
    return whole ? STATUS_OK : paged_contradiction(machine);
}

enum status run_get(const struct machine *machine, struct slice key, struct pack_run *run)
{
    struct slice value;
    enum status status = paged_get(machine, key, &value);
    if (status != STATUS_OK) {
        return status;
    }
    return run_row_decode(machine, value, run);
}

enum status machine_run_from(const struct machine *machine, uint64_t topic_id, int32_t queue_id,
                             int64_t end, struct pack_run *run)
{
    struct key from = key_pack_run(topic_id, queue_id, end);
    struct key to = key_pack_run(UINT64_MAX, 0, 0);
    struct paged_walk walk;
    struct slice key;
    struct slice value;
    paged_walk_begin(&walk, machine, key_slice(&from), key_slice(&to), RUNS_AHEAD);
    enum status status = paged_walk_next(&walk, &key, &value);
    if (status != STATUS_OK) {
        return status;
    }
    return run_row_decode(machine, value, run);
}

enum status machine_run_find(const struct machine *machine, const struct queue *queue,
                             int64_t offset, struct pack_run *run)
{
    ASSERT(offset >= queue->offset_first && offset < queue_packed_end(queue));
    enum status status = machine_run_from(machine, queue->topic->id, queue->id, offset + 1, run);
    if (status == STATUS_NOT_FOUND ||
        (status == STATUS_OK && (run->topic_id != queue->topic->id || run->queue_id != queue->id ||
                                 run->first > offset || pack_run_end(run) <= offset))) {
        return paged_contradiction(machine);
    }
    return status;
}
