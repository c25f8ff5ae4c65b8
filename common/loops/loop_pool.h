/* A node may host far more broker groups than it has cores, and each group has a libuv loop. The
 * pool runs all these loops on a few threads (decision 0080).
 *
 * A loop's place in the pool is its seat, and a turn is one non-blocking run of the loop. Whichever
 * thread is free runs a loop's next turn, and never two at once, so the loop's state needs no lock;
 * "the loop's thread" is the one that runs the turn. A turn that takes long or blocks holds up no
 * other loop, because the pool adds a thread. Loops talk to each other by mail: callbacks that run
 * on the receiver's thread. */
#ifndef COMMON_LOOPS_LOOP_POOL_H
#define COMMON_LOOPS_LOOP_POOL_H

#include "common/base/list.h"

#include <uv.h>

struct disk_budget;
struct latency;
struct loop_pool;
struct loop_seat;

/* `cores` is how many loops may run at once, not counting those that are stuck in a long turn. */
struct loop_pool *loop_pool_new(size_t cores);
/* Call after all seats have been freed, from a thread outside the pool. */
void loop_pool_free(struct loop_pool *pool);

/* ---- Seats; on the loop's thread ---- */

/* Registers a loop with the pool. The caller may go on running the loop itself. The seat keeps the
 * loop alive only while loop_work() is under way. */
struct loop_seat *loop_seat_new(struct loop_pool *pool, uv_loop_t *loop);

/* Like uv_run(UV_RUN_DEFAULT), but in the pool: returns at once, and the caller must no longer
 * touch the loop. When the loop ends, on_end gets it back on a thread of the pool, and must not
 * block. */
void loop_seat_run(struct loop_seat *seat, void (*on_end)(void *context), void *context);

/* How long its turns took. A loaded loop that has a thread to itself takes no turns. */
const struct latency *loop_seat_turns(const struct loop_seat *seat);

/* The loop must be outside the pool, with no work or mail pending. The memory is freed when the
 * loop next runs. */
void loop_seat_free(struct loop_seat *seat);

/* ---- Blocking work; on the loop's thread ---- */

enum { LOOP_DEAF_MS = 20 };

enum loop_work_kind {
    WORK_ORDINARY, /* Work such as a read, which may wait for other work. */
    /* Disk I/O that no send waits for, such as a read of a backlog. It spends the disk's budget. */
    WORK_BACKGROUND,
    /* Work that keeps a core busy, like a checkpoint. It gets at most half of the cores. */
    WORK_BULK,
    /* Work that may hang for long, so it neither waits for other work nor delays it. */
    WORK_UNQUEUED,
    /* A small synced write, which never waits for other work. If the loop's turn is about to end,
     * the turn's own thread does the write and then the next turn, which saves two wake-ups. */
    WORK_SYNC,
    /* The same, when no event can bring the loop further until the write is done. While such writes
     * are quick, sockets do not wake the loop meanwhile, for at most LOOP_DEAF_MS, so one turn
     * handles all that has arrived. Timers and mail still do. */
    WORK_AWAITED_SYNC,
    /* A large synced write, which never waits for other work and marks the loop as heavily loaded.
     * While the pool has few loops per core, such a loop keeps a thread to itself. */
    WORK_LARGE_SYNC,
};

/* Has the loop's small syncs steer this budget, and its WORK_BACKGROUND spend it. Call it before
 * any work. The budget must outlive the seat. */
void loop_seat_set_budget(struct loop_seat *seat, struct disk_budget *budget);

/* Like uv_queue_work(), which it calls if `seat` is NULL. */
void loop_work(uv_loop_t *loop, struct loop_seat *seat, enum loop_work_kind kind, uv_work_t *work,
               uv_work_cb run, uv_after_work_cb after);

/* ---- Mail ---- */

/* A callback that one loop posts to another. Set `deliver` and `quiet`, and zero `link`. */
struct loop_mail {
    struct list link;
    void (*deliver)(struct loop_mail *mail); /* Called on the receiving loop's thread. */
    /* Delivery leaves nothing urgent for the end of a loop iteration, so this mail alone does not
     * make the loop iterate. */
    bool quiet;
};

/* Posts mail from the turn of any loop; mail that is still waiting is not posted twice. No thread
 * is woken: the poster's thread delivers the mail after the turns that are already waiting, so mail
 * is batched. */
void loop_mail_post(struct loop_seat *to, struct loop_mail *mail);

/* Withdraws the mail if it is still waiting. Call it on the thread of the loop to which it was
 * posted. */
void loop_mail_recall(struct loop_seat *to, struct loop_mail *mail);

#endif
