/* The operations of a mirror: a broker group that copies another broker, its source, in order to
 * replace it (broker/features/mirror/state/mirror_state.h). STANDBY needs feature level 4, and the
 * others level 3. They share one body:
 *
 *   u8 action, from, to and flags; u64 id, first union, expected and second union;
 *   u16 size and `name`; `data`.
 *
 * Fields that an operation does not use are 0 or empty. `id` identifies the mirror. Pure. */
#ifndef BROKER_MACHINE_OPERATIONS_OPERATION_MIRROR_H
#define BROKER_MACHINE_OPERATIONS_OPERATION_MIRROR_H

#include "common/base/slice.h"

/* What each operation does:
 *
 *   MIRROR   Does `action`.
 *   IMPORT   Appends the stored messages in `data`, from `first_offset` on, to `queue_id` of topic
 *            `name`. With MIRROR_OVER_GAP, the queue must end at `expected` instead. Result:
 *            message.
 *   CARRY    Applies the records in `data` (mirror_protocol.h). Result: carry.
 *   STANDBY  Does MIRROR_START for a standby that follows the source's log, or MIRROR_ADOPT. */

enum mirror_action {
    MIRROR_START = 1,  /* Starts a mirror of the source in `data`, throttled to `rate`. */
    MIRROR_RESUME = 2, /* Restarts the stopped mirror `id`; `data` and `rate` as in MIRROR_START. */
    MIRROR_SET_SOURCE = 3, /* Replaces the description of the source with `data`. */
    MIRROR_THROTTLE = 4,   /* Limits the copying to `rate`. */
    MIRROR_CUT_OVER = 5,
    MIRROR_ABORT = 6, /* Aborts a cut-over. With MIRROR_THEN_STOP, the mirror stops afterwards. */
    MIRROR_PROMOTE = 7,
    MIRROR_FINISH = 8,
    /* Moves the mirror from phase `from` to phase `to`. `name`, unless it is empty, lists the
     * source's addresses. With MIRROR_WITH_NOTES, `data` replaces the mirror engine's notes, which
     * must have the revision `expected`. */
    MIRROR_STEP = 9,
    MIRROR_FENCE = 10, /* Sets this group's own fence to `to`, an enum mirror_fence. */
    /* A standby takes over its source's log and continues it as mirror `id`, in phase `to`. `name`
     * lists the source's addresses, and `data` describes the source. */
    MIRROR_ADOPT = 11,
};

enum mirror_operation_flag {
    MIRROR_THEN_STOP = 1,
    MIRROR_WITH_NOTES = 2,
    MIRROR_OVER_GAP = 4,
    MIRROR_DISPATCHES = 8, /* IMPORT: some message names a lite topic or LMQs. */
};

struct operation_mirror {
    uint8_t action;
    uint8_t from;
    uint8_t to;
    uint8_t flags;
    uint64_t id;
    union {
        /* MIRROR_START, MIRROR_RESUME and MIRROR_THROTTLE: the limit in bytes per second, or 0 for
         * none. */
        uint64_t rate;
        /* MIRROR_FENCE, from feature level 4 on: the cut-over that owns the fence, or 0. */
        uint64_t fence_owner;
        uint64_t switched_ms;    /* MIRROR_ADOPT: when the standby took its source's place. */
        uint64_t first_offset;   /* IMPORT: the queue offset of the first message. */
        uint64_t first_check_ms; /* CARRY: how long a half message waits for its first check. */
    };
    uint64_t expected;
    union {
        /* MIRROR_STEP: the stateVersion with which the source registers. */
        uint64_t source_version;
        uint64_t started_ms; /* MIRROR_ADOPT: the time of the mirror's start. */
        uint64_t queue_id;   /* IMPORT: the queue that gets the messages. */
    };
    struct slice name;
    struct slice data;
};

enum { MIRROR_PREFIX_SIZE = 38 }; /* The bytes of the body before `name`. */

/* Marks an imported message, in the port of its store host. A read leaves such a message's store
 * time as it is. */
#define IMPORTED_STORE_PORT UINT32_MAX

#endif
