/* The segments of the log and what keeps them, as the other parts of the machine see them. Private
 * to broker/machine. */
#ifndef BROKER_MACHINE_SEGMENTS_SEGMENT_TABLE_H
#define BROKER_MACHINE_SEGMENTS_SEGMENT_TABLE_H

#include "broker/machine/segments/pin_spans.h"
#include "broker/machine/segments/relocation.h"
#include "broker/machine/state/rows.h"

/* A message whose bytes are in the log, but that is not visible yet. */
struct hidden_message {
    uint64_t position;
    uint32_t size;
    uint32_t crc;
    int32_t tags_hash;
    const uint64_t *keys; /* Hashed: what finds it once it is visible. */
    uint32_t key_count;
    bool recallable; /* While it is delayed. */
};

enum hold_kind { HOLD_HALF, HOLD_DELAYED, HOLD_KINDS };

/* segments/segment_tally.h */
struct segment_tally {
    uint32_t held_count; /* Paged messages; the segment's own numbers include these two. */
    uint64_t held_size;
    uint64_t copied_size; /* Bytes that its entries have parked, or copied with a paged row. */
    uint64_t copied_from; /* The lowest original position of the latter; 0: there are none. */
    struct pin_spans pins;
    bool has_pin_rows; /* Those of messages that are cut stay until the segment goes. */
    bool dirty;
};

/* A segment of the log. */
struct segment {
    struct segment_row row;
    struct segment_tally tally;
    uint32_t held_count; /* Pending halves and delayed messages in it. */
    uint64_t held_size;  /* Their bytes. */
    struct list *holds;  /* One list of them per hold_kind; allocated, because segments move. */
    bool ends_fetched;   /* `ends` came from the store, for a CUT. */
    bool dirty;
    bool ends_writing; /* In the batch being written. */
    uint8_t *ends; /* row.ends_count packed ones; NULL if there are none or the store has them. */
};

/* --- machine_segment.c -------------------------------------------------------------------- */

/* The entry to be applied lies in this segment: begin it if it is a new one. */
void segments_enter(struct machine *machine);
/* The entry was applied. */
void segments_leave(struct machine *machine);
/* The segment at a position; NULL if it is cut or not begun. */
struct segment *segment_at(const struct machine *machine, uint64_t position);
/* An index entry at `from` refers to the message at `body`. */
void segment_refer(struct machine *machine, uint64_t body, uint64_t from);
/* Where the queues that grew in a complete segment stood at its end, packed, appended to out.
 * Errors: STATUS_IO, STATUS_CORRUPT. */
WARN_UNUSED enum status segment_ends_read(struct machine *machine, uint64_t number,
                                          struct buf *out);
/* Forget where queues stood at the end of the segments below; then the segments. */
void segments_forget_ends(struct machine *machine, uint64_t position);
void segments_drop(struct machine *machine, uint64_t log_first);
enum status segment_load(struct machine *machine, struct slice key, struct slice value);
void segments_checkpoint(struct machine *machine, struct kv_batch *batch);
void segments_checkpoint_written(struct machine *machine);
/* segment_ends_read() from the store. Any thread. STATUS_NOT_FOUND: it does not have `count`. */
WARN_UNUSED enum status stored_ends_read(struct kv *kv, uint64_t number, uint32_t count,
                                         struct buf *out);
void segments_close(struct machine *machine);

/* --- machine_relocation.c ----------------------------------------------------------------- */

void apply_relocate(struct machine *machine, const struct operation *operation,
                    struct operation_result *result);
/* In these three, `position` is where the message was first stored. */
struct segment *segment_of_body(const struct machine *machine, uint64_t position);
void segment_hold(struct machine *machine, enum hold_kind kind, struct list *link,
                  uint64_t position, uint32_t size);
void segment_release(struct machine *machine, struct list *link, uint64_t position, uint32_t size);
/* Up to max of the resident messages that hold it, as machine_held_messages(). */
uint32_t segment_list_held(const struct machine *machine, const struct segment *segment,
                           uint32_t max, struct index_entry *out);
/* Drops some of the records whose copy has left the log. */
void relocations_forget(struct machine *machine);
enum status relocation_load(struct machine *machine, struct slice key, struct slice value);
uint64_t relocations_hash(const struct machine *machine);
void relocations_close(struct machine *machine);

/* --- machine_pin.c ------------------------------------------------------------------------ */

/* The operation at `from` makes a message visible: its body must stay as long as that does. Returns
 * the body position for its index entry. */
uint64_t body_refer(struct machine *machine, const struct hidden_message *message, uint64_t from);
/* Position, body position, size and crc of a pin's message. Errors as paged_get(). */
WARN_UNUSED enum status pin_get(const struct machine *machine, struct pin_id pin,
                                struct index_entry *out);
void pin_foresee(const struct machine *machine, const struct operation *operation);
/* Of a pin that exists. Returns whether its message is still visible. */
bool pin_delete(struct machine *machine, struct pin_id pin, uint32_t size);
/* The visible message that was first stored at `position` has a copy at `body`. */
void copy_add(struct machine *machine, uint64_t position, uint64_t body);
/* The cut position has moved: messages below it pin nothing. */
void pins_cut(struct machine *machine);
/* The `count` oldest segments are about to be dropped. */
void pins_drop(struct machine *machine, size_t count);

#endif
