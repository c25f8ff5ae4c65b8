/* Parking: when retention needs the segment of a waiting message, its body moves into the store
 * once. It returns to the log with the operation that fires it. */
#include "broker/machine/delays/delay_rows.h"
#include "broker/machine/segments/segment_tally.h"
#include "common/remoting/message.h"

/* A reader knows a committed half message by its distance from the commit. A parked one returns
 * like a plain message, so it gets now what the reader would fill in. */
static void park_commit(struct machine *machine, const struct waiting *waiting,
                        struct slice message)
{
    ASSERT(message.size >= MESSAGE_SIZE_MIN);
    struct buf copy = {0};
    buf_put_slice(&copy, message);
    uint32_t sys_flag = be32_get(copy.data + MESSAGE_AT_SYS_FLAG);
    sys_flag = (sys_flag & ~(uint32_t)SYS_FLAG_TRANSACTION_MASK) | SYS_FLAG_COMMIT;
    be32_put(copy.data + MESSAGE_AT_SYS_FLAG, sys_flag);
    be64_put(copy.data + MESSAGE_AT_PREPARED_OFFSET, waiting->row.position);
    waiting_park(machine, waiting, buf_slice(&copy));
    buf_close(&copy);
}

static enum status park(struct machine *machine, const struct operation_relocate *relocate)
{
    struct waiting waiting;
    if (machine->feature_level < FEATURE_LEVEL_3 ||
        waiting_find(machine, relocate->position, &waiting) != STATUS_OK || waiting.parked) {
        return STATUS_NOT_FOUND;
    }
    if (relocate->message.size != waiting.row.size ||
        stored_message_crc(relocate->message) != waiting.row.crc) {
        return STATUS_MESSAGE_ILLEGAL;
    }
    if (waiting.resident != NULL) {
        resident_page(machine, waiting.resident);
        waiting.resident = NULL;
    }
    if (!waiting.row.recallable) {
        park_commit(machine, &waiting, relocate->message);
    } else if (topic_by_id(machine, waiting.row.topic_id) != NULL) {
        waiting_park(machine, &waiting, relocate->message);
    } else {
        waiting_delete(machine, &waiting);
    }
    return STATUS_OK;
}

/* Parks a delayed message from feature level 3 on, and leaves the rest to apply_relocate(). */
void apply_relocate_or_park(struct machine *machine, const struct operation *operation,
                            struct operation_result *result)
{
    enum status parked = park(machine, &operation->relocate);
    // An expired half message that an operator commits may both wait and pin its segment.
    apply_relocate(machine, operation, result);
    if (result->status == STATUS_NOT_FOUND) {
        result->status = parked;
        if (parked == STATUS_OK) {
            segment_tally_copy(machine, (uint32_t)operation->relocate.message.size);
        }
    }
}

enum status machine_parked_message(const struct machine *machine, uint64_t position,
                                   struct slice *message)
{
    struct key key = key_parked_message(position);
    return paged_get(machine, key_slice(&key), message);
}

/* Misses of many rows are recorded at once. */
static uint32_t list_paged(const struct machine *machine, uint64_t segment_first, uint32_t max,
                           struct index_entry *out)
{
    struct key from = key_place_in_log(segment_first);
    struct key to = key_place_in_log(segment_first + SEGMENT_SIZE);
    struct paged_walk walk;
    struct slice key;
    struct slice place;
    uint32_t count = 0;
    paged_walk_begin(&walk, machine, key_slice(&from), key_slice(&to), max);
    for (uint32_t i = 0; i < max && paged_walk_next(&walk, &key, &place) == STATUS_OK; i++) {
        struct waiting waiting;
        if (waiting_at_place(machine, place, &waiting) == STATUS_OK) {
            out[count++] = (struct index_entry){
                .position = waiting.row.position,
                .body_position = machine_body_position(machine, waiting.row.position),
                .size = waiting.row.size,
                .crc = waiting.row.crc,
            };
        }
    }
    return count;
}

uint32_t machine_held_messages(const struct machine *machine, uint64_t end, uint32_t max,
                               struct index_entry *out)
{
    const struct segment *segment;
    for (uint64_t at = machine->meta.log_first;
         at < end && (segment = segment_at(machine, at)) != NULL; at += SEGMENT_SIZE) {
        if (segment->held_count > segment->tally.held_count) {
            return segment_list_held(machine, segment, max, out);
        }
        if (segment->held_count > 0) {
            return list_paged(machine, at, max, out);
        }
    }
    return 0;
}
