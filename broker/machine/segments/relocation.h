/* Pending halves and delayed messages hold their log segment, and pin it once they are visible.
 * RELOCATE copies one to the end of the log so that retention can delete the segment. The message
 * keeps its original position as its identity: END, FIRE, recall handles and message ids go on
 * naming that. From feature level 3 on, RELOCATE parks a delayed message in the store instead, and
 * RELOCATE_PINNED copies a visible one. Loop thread only. */
#ifndef BROKER_MACHINE_SEGMENTS_RELOCATION_H
#define BROKER_MACHINE_SEGMENTS_RELOCATION_H

#include "broker/machine/machine.h"

enum {
    /* Segments between a body and the operation that makes it visible, from which on it can still
     * be relocated. Transactions straddle every boundary, and that costs only one segment. */
    PIN_DISTANCE_MIN = 2,
};

/* Where the bytes are now of the half or delayed message that was first stored at `position`. */
uint64_t machine_body_position(const struct machine *machine, uint64_t position);
/* The inverse. */
uint64_t machine_original_position(const struct machine *machine, uint64_t body_position);

/* The same as machine_body_position(), for any message. If its bytes are gone, *body is below the
 * log. Errors as paged_get(), except STATUS_NOT_FOUND. */
WARN_UNUSED enum status machine_body_find(const struct machine *machine, uint64_t position,
                                          uint64_t *body);
/* False if machine_body_position() is enough. */
bool machine_body_is_paged(const struct machine *machine, uint64_t position);

/* Bytes of the relocated copies that the log retains. */
uint64_t machine_relocated_size(const struct machine *machine);

/* Lists up to `max` messages that hold the oldest held segment below `end`, and returns how many.
 * Sets position, body_position, size and crc. The order differs between replicas. Reads paged rows.
 */
uint32_t machine_held_messages(const struct machine *machine, uint64_t end, uint32_t max,
                               struct index_entry *out);
/* The same for the visible messages that would pin a segment below `end` after a cut to
 * `position`, in the order in which to relocate them. Some that the cut deletes may be among them.
 */
uint32_t machine_pinning_messages(const struct machine *machine, uint64_t end, uint64_t position,
                                  uint32_t max, struct index_entry *out, struct pin_id *pins);

#endif
