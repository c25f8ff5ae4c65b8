/* The operations of a mirror (mirror_state.h), of feature level 3 but for the last. They share one
 * body:
 *
 *   u8 action, from, to and flags; u64 id, number, expected and extra; u16 size and `name`; `data`.
 *
 * A field that an operation does not name is 0 or empty. `id` is the mirror's. Pure. */
#ifndef BROKER_MACHINE_OPERATIONS_OPERATION_MIRROR_H
#define BROKER_MACHINE_OPERATIONS_OPERATION_MIRROR_H

#include "common/base/slice.h"

/* MIRROR  Does `action`.
 * IMPORT  Appends the stored messages in `data`, from offset `number` on, to queue `extra` of topic
 *         `name`. With MIRROR_OVER_GAP, the queue ends at `expected` instead. Result: message.
 * CARRY   Applies the records in `data` (mirror_protocol.h). A half message waits `number` ms for
 *         its first check. Result: carry.
 * STANDBY Does MIRROR_START for a standby that follows the log, or MIRROR_ADOPT. */

enum mirror_action {
    MIRROR_START = 1,      /* `data` is the source and `number` the rate. */
    MIRROR_RESUME = 2,     /* The same, for the stopped mirror `id`. */
    MIRROR_SET_SOURCE = 3, /* `data` */
    MIRROR_THROTTLE = 4,   /* `number` */
    MIRROR_CUT_OVER = 5,
    MIRROR_ABORT = 6, /* With MIRROR_THEN_STOP, or without. */
    MIRROR_PROMOTE = 7,
    MIRROR_FINISH = 8,
    /* Goes from phase `from` to `to`. `name`, unless it is empty, lists the source's addresses, and
     * `extra` is its state version. With MIRROR_WITH_NOTES, `data` replaces the notes of revision
     * `expected`. */
    MIRROR_STEP = 9,
    /* `to` is an enum mirror_fence. From feature level 4 on, `number` is the owner, or 0. */
    MIRROR_FENCE = 10,
    /* The source's log goes on as that of mirror `id`, in phase `to`. `name` and `data` are as
     * above, `extra` is the time of the start, and `number` that of the switch. */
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
    uint64_t number;
    uint64_t expected;
    uint64_t extra;
    struct slice name;
    struct slice data;
};

enum { MIRROR_PREFIX_SIZE = 38 }; /* What precedes `name`. */

/* An imported message has this as the port of its store host, and so keeps its store time when it
 * is read. */
#define IMPORTED_STORE_PORT UINT32_MAX

#endif
