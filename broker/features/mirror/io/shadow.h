/* A standby member's copy of its source, beside its own log and store:
 *
 *   <group>/standby          the copy: log and store
 *   <group>/standby/ending   there from the beginning of a preparation,
 *   <group>/standby/complete and from its end; see group_data.h
 *   <group>/standby-seed     a copy that is not whole; with "whole" in it, it replaces the first
 *   <group>/standby-damaged  a corrupt copy, for a person to look at or delete
 *
 * A crash may interrupt any step. Blocking; one thread at a time. Errors are those of log_copy.h,
 * and what they have closed is opened by the next shadow_open(). */
#ifndef BROKER_FEATURES_MIRROR_IO_SHADOW_H
#define BROKER_FEATURES_MIRROR_IO_SHADOW_H

#include "broker/features/mirror/io/image_slots.h"
#include "broker/features/mirror/io/log_copy.h"

/* Zero it, and fill in the first three members. It must not move. */
struct shadow {
    const char *directory; /* The group's; borrowed. */
    struct copy_place place;
    struct image_slots *images; /* Borrowed; emptied before a store closes. */
    bool open;
    enum copy_stage stage;
    struct log_copy held;
    struct log_copy seed;
    struct store_sink sink;
    uint64_t sink_offset;
    uint64_t flushed_ms;
};

WARN_UNUSED enum status shadow_open(struct shadow *shadow);
void shadow_close(struct shadow *shadow);

/* Fills in what is not the member's. */
void shadow_describe(const struct shadow *shadow, struct copy_state *state);

/* The actions of standby_wire.h, on an open shadow. `now_ms` is monotonic.
 * Further error: STATUS_STALE  the copy is not where the call expects it. */
WARN_UNUSED enum status shadow_read(struct shadow *shadow, const struct standby_call *call,
                                    struct log_piece *piece, struct buf *frames);
WARN_UNUSED enum status shadow_append(struct shadow *shadow, const struct standby_call *call,
                                      struct slice frames, uint64_t now_ms);
WARN_UNUSED enum status shadow_load(struct shadow *shadow, const struct standby_call *call,
                                    struct slice piece);
WARN_UNUSED enum status shadow_drop_seed(struct shadow *shadow);
/* Ends the copy at entry `index`, for the members of `place`. */
WARN_UNUSED enum status shadow_prepare(struct shadow *shadow, uint64_t index,
                                       const struct takeover *takeover);

#endif
