/* Runs many libuv loops on a few threads (docs/decisions/0080).
 *
 * A loop has a seat in the pool. Whichever thread is free runs its next turn, and never two at
 * once, so the loop's state needs no lock; "the loop's thread" is the one that runs the turn. A
 * turn that takes long or blocks holds up no other loop: the pool adds a thread. */
#ifndef COMMON_LOOPS_LOOP_POOL_H
#define COMMON_LOOPS_LOOP_POOL_H

#include "common/base/list.h"

#include <uv.h>

struct loop_pool;
struct loop_seat;

/* `cores`: how many turns run at once, besides long ones. */
struct loop_pool *loop_pool_new(size_t cores);
/* All seats are freed. Not from a thread of the pool. */
void loop_pool_free(struct loop_pool *pool);

/* ---- Seats; on the loop's thread ---- */

/* The caller may go on running the loop itself. The seat keeps it alive only while it has work. */
struct loop_seat *loop_seat_new(struct loop_pool *pool, uv_loop_t *loop);

/* As uv_run(UV_RUN_DEFAULT), but in the pool: returns at once, and the loop is no longer the
 * caller's. on_end gets it back, on a thread of the pool, and must not block. */
void loop_seat_run(struct loop_seat *seat, void (*on_end)(void *context), void *context);

/* Outside the pool, without work or mail. The seat is freed once the loop has run. */
void loop_seat_free(struct loop_seat *seat);

/* ---- Blocking work; on the loop's thread ---- */

enum loop_work_kind {
    WORK_ORDINARY, /* Such as a read: it may wait for other work. */
    WORK_BULK, /* It keeps a core busy, like a checkpoint, so it leaves half of them to the loops.
                */
    WORK_UNQUEUED, /* It may hang for a long time, so it neither waits nor makes others wait. */
    /* A small synced write: unqueued, and if the turn is about to end, its own thread goes on with
     * it and then with the next turn. That saves two wake-ups. */
    WORK_SYNC,
    /* A large one: unqueued, and a sign of heavy load. While the pool has few seats for its cores,
     * such a loop keeps a thread to itself. */
    WORK_LARGE_SYNC,
};

/* As uv_queue_work(), which it calls if `seat` is NULL. */
void loop_work(uv_loop_t *loop, struct loop_seat *seat, enum loop_work_kind kind, uv_work_t *work,
               uv_work_cb run, uv_after_work_cb after);

/* ---- Mail ---- */

/* Zeroed at first, apart from the last two members. */
struct loop_mail {
    struct list link;
    void (*deliver)(struct loop_mail *mail); /* On the loop's thread. */
    /* It leaves nothing urgent for the end of an iteration, so on its own it causes none. */
    bool quiet;
};

/* From the turn of any loop. Posting mail that is still waiting does nothing. It wakes no thread:
 * the poster's own delivers it, after the turns that are waiting, so mail gathers. */
void loop_mail_post(struct loop_seat *to, struct loop_mail *mail);

/* Take it back if it is waiting. On the thread of the loop to which it was posted. */
void loop_mail_recall(struct loop_seat *to, struct loop_mail *mail);

#endif
