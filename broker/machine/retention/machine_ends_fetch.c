/* Before an entry with a CUT is applied, loads the "queue ends" that it needs: the offset that each
 * queue had reached at the end of each trimmed segment. */
#include "broker/machine/machine_internal.h"

#include <stdlib.h>

enum { FETCH_SEGMENTS_MAX = LIMITS_PICK(64, 2) };

struct ends_fetch {
    struct kv *kv;
    enum status status;
    size_t count;
    struct {
        uint64_t number;
        uint32_t ends_count;
        struct buf ends;
    } segments[FETCH_SEGMENTS_MAX];
};

/* Returns how far a CUT may trim. Unlike machine_cut_plan(), it ignores the messages that hold
 * segments, because the same entry may release them. */
static uint64_t cut_reach(const struct machine *machine, uint64_t from, uint64_t position)
{
    uint64_t at = from;
    uint64_t queues = 0;
    const struct segment *segment;
    while (at < position && queues <= CUT_QUEUES_MAX &&
           (segment = segment_at(machine, at)) != NULL) {
        queues += segment->row.ends_count;
        at += SEGMENT_SIZE;
    }
    return at;
}

struct ends_fetch *ends_fetch_begin(const struct machine *machine, struct slice payload)
{
    struct entry_reader reader;
    struct operation operation;
    if (entry_reader_init(&reader, payload) != STATUS_OK) {
        return NULL;
    }
    uint64_t end = machine->meta.cut_position;
    while (entry_reader_find(&reader, OPERATION_CUT, &operation)) {
        end = cut_reach(machine, end, operation.cut.position);
    }
    struct ends_fetch *fetch = NULL;
    for (uint64_t at = machine->meta.cut_position; at < end; at += SEGMENT_SIZE) {
        const struct segment *segment = segment_at(machine, at);
        if (segment->ends != NULL || segment->row.ends_count == 0) {
            continue;
        }
        if (fetch == NULL) {
            fetch = mem_zalloc(sizeof *fetch);
            fetch->kv = machine->kv;
        }
        fetch->segments[fetch->count].number = at / SEGMENT_SIZE;
        fetch->segments[fetch->count].ends_count = segment->row.ends_count;
        if (++fetch->count == FETCH_SEGMENTS_MAX) {
            break;
        }
    }
    return fetch;
}

void ends_fetch_run(struct ends_fetch *fetch)
{
    for (size_t i = 0; i < fetch->count && fetch->status == STATUS_OK; i++) {
        fetch->status = stored_ends_read(fetch->kv, fetch->segments[i].number,
                                         fetch->segments[i].ends_count, &fetch->segments[i].ends);
    }
}

enum status ends_fetch_end(struct machine *machine, struct ends_fetch *fetch)
{
    enum status status = fetch->status == STATUS_OK ? STATUS_OK : machine_note_damage(machine);
    for (size_t i = 0; i < fetch->count; i++) {
        if (status == STATUS_OK) {
            struct segment *segment = segment_at(machine, fetch->segments[i].number * SEGMENT_SIZE);
            ASSERT(segment != NULL && segment->ends == NULL);
            segment->ends = buf_take(&fetch->segments[i].ends);
            segment->ends_fetched = true;
        }
        buf_close(&fetch->segments[i].ends);
    }
    free(fetch);
    return status;
}
