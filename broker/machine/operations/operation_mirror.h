/* The operations of a mirror (mirror_state.h), of feature level 3 but for the last. They share one
 * body:
 *
 *   u8 action, from, to and flags; u64 id, first union, expected and second union;
 *   u16 size and `name`; `data`.
 *
 * A field that an operation does not name is 0 or empty. `id` is the mirror's. Pure. */
#ifndef BROKER_MACHINE_OPERATIONS_OPERATION_MIRROR_H
#define BROKER_MACHINE_OPERATIONS_OPERATION_MIRROR_H

#include "common/base/slice.h"

/* MIRROR  Does `action`.
 * IMPORT  Appends the stored messages in `data`, from `first_offset` on, to `queue_id` of topic
 *         `name`. With MIRROR_OVER_GAP, the queue ends at `expected` instead. Result: message.
 * CARRY   Applies the records in `data` (mirror_protocol.h). Result: carry.
 * STANDBY Does MIRROR_START for a standby that follows the log, or MIRROR_ADOPT. */

enum mirror_action {
    MIRROR_START = 1,      /* `data` is the source. It also sets `rate`. */
    MIRROR_RESUME = 2,     /* The same, for the stopped mirror `id`. */
    MIRROR_SET_SOURCE = 3, /* `data` */
    MIRROR_THROTTLE = 4,   /* `rate` */
    MIRROR_CUT_OVER = 5,
    MIRROR_ABORT = 6, /* With MIRROR_THEN_STOP, or without. */
    MIRROR_PROMOTE = 7,
    MIRROR_FINISH = 8,
    /* Goes from phase `from` to `to`. `name`, unless it is empty, lists the source's addresses.
     * With MIRROR_WITH_NOTES, `data` replaces the notes of revision `expected`. */
    MIRROR_STEP = 9,
    MIRROR_FENCE = 10, /* `to` is an enum mirror_fence. */
    /* The source's log goes on as that of mirror `id`, in phase `to`. `name` and `data` are as
     * above. */
    MIRROR_ADOPT = 11,
};

enum mirror_operation_flag {
    MIRROR_THEN_STOP = 1,
    MIRROR_WITH_NOTES = 2,
    MIRROR_OVER_GAP = 4,
    MIRROR_DISPATCHES = 8, /* IMPORT: a message names a lite topic or LMQs. */
};

struct operation_mirror {
    uint8_t action;
    uint8_t from;
    uint8_t to;
    uint8_t flags;
    uint64_t id;
    union {
        uint64_t rate;           /* MIRROR_START, _RESUME and _THROTTLE: bytes a second, or 0. */
        uint64_t fence_owner;    /* MIRROR_FENCE, from feature level 4 on; or 0. */
        uint64_t switched_ms;    /* MIRROR_ADOPT: the time of the switch. */
        uint64_t first_offset;   /* IMPORT */
        uint64_t first_check_ms; /* CARRY: how long a half message waits for its first check. */
    };
    uint64_t expected;
    union {
        uint64_t source_version; /* MIRROR_STEP: the version of the source's state. */
        uint64_t started_ms;     /* MIRROR_ADOPT: the time of the mirror's start. */
        uint64_t queue_id;       /* IMPORT */
    };
    struct slice name;
    struct slice data;
};

enum { MIRROR_PREFIX_SIZE = 38 }; /* What precedes `name`. */

/* An imported message has this as the port of its store host, and so keeps its store time when it
 * is read. */
#define IMPORTED_STORE_PORT UINT32_MAX

#endif
