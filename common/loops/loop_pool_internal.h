/* Internals of the loop pool: loop_pool.c has the threads, and loop_seat.c has a loop's turns,
 * blocking work and mail. */
#ifndef COMMON_LOOPS_LOOP_POOL_INTERNAL_H
#define COMMON_LOOPS_LOOP_POOL_INTERNAL_H

#include "common/base/heap.h"
#include "common/base/latency.h"
#include "common/loops/loop_pool.h"
#include "common/loops/poller.h"
#include "common/loops/work_pool.h"

#include <stdatomic.h>

enum {
    /* About what it takes to wake a thread. Less work than this is not worth handing over. */
    WAKE_NS = 50 * 1000,
    NS_PER_MS = 1000 * 1000,
};

enum seat_state {
    SEAT_OUTSIDE, /* The loop is not in the pool; its owner runs it. */
    SEAT_IDLE,
    SEAT_READY,
    SEAT_RUNNING,
    /* A worker is dedicated to this heavily loaded loop, and blocks in the loop itself. */
    SEAT_ATTENDED,
};

struct loop_seat {
    struct loop_pool *pool;
    uv_loop_t *loop;
    void (*on_end)(void *context);
    void *context;
    struct disk_budget *budget; /* May be NULL. */

    /* The members from here to `turn_ns` are guarded by the pool's lock. */
    enum seat_state state;
    uint32_t tag;
    struct list ready;
    struct heap_node timer;
    struct list mail;
    bool deaf;            /* In SEAT_IDLE: events wait for the end of a WORK_AWAITED_SYNC. */
    uint64_t turn_ns;     /* The average duration of the loop's recent turns. */
    _Atomic bool watched; /* The poller is armed to report the loop's next event. */

    /* The members from here on belong to the loop's thread. */
    uv_async_t bell; /* Wakes the loop for mail in the states SEAT_OUTSIDE and SEAT_ATTENDED. */
    size_t works;
    bool in_turn;
    struct latency turns;
    struct work_job *sync; /* A synced write that the turn's own thread does when the turn ends. */
    bool awaits_sync;      /* That write is a WORK_AWAITED_SYNC. */
    uint64_t last_sync_ns; /* How long the latest small synced write took. */
    uint64_t sync_ns;      /* When this turn requested a synced write; 0 if it did not. */
    uint64_t tail_ns;      /* How long recent turns went on after requesting a synced write. */
    uint64_t loaded_until_ms; /* Until this loop time, the loop counts as heavily loaded. */
};

/* The watchdog's state. After two checks without a pool_alert(), it rests, which means that it
 * checks less often. */
enum watch { WATCH_ALERTED, WATCH_LOOKING, WATCH_CALM, WATCH_RESTING };

struct loop_pool {
    struct poller *poller;
    struct work_pool *works;
    size_t cores;
    uv_thread_t watchdog;

    uv_mutex_t lock; /* Guards all members below. */
    bool stopping;
    uv_cond_t watchdog_wake;
    enum watch watch;
    struct loop_seat **seats; /* The seats in the pool, indexed by tag; NULL marks a free tag. */
    uint32_t seat_capacity;
    size_t seat_count;
    struct heap timers;
    /* When the poller's timer ends a wait. A past time means that no timer is set. */
    uint64_t wake_ms;
    uint64_t polled_ns;
    struct list light; /* Seats that are ready to run and have short turns. */
    struct list heavy; /* Seats that are ready to run and have long turns. */
    uint64_t light_ns; /* Time given to light seats since the last turn of a heavy seat began. */

    struct list workers;
    struct list ended; /* Workers that have ended and are yet to be joined. */
    uv_cond_t unpark;
    size_t running; /* Turns under way that count against `cores`, which stuck ones do not. */
    size_t extra;   /* How many turns may run beyond `cores` while other turns are stuck. */
    size_t polling;
    size_t parked;
    size_t unparks; /* Parked workers that have been told to continue. */
    size_t coming;  /* Workers that were started or unparked, and have not looked for work yet. */
    bool poller_woken; /* A worker in the poller has been woken and has not returned yet. */
    enum {
        WAKE_POLLER = 1,
        WAKE_PARKED = 2,
        WAKE_WATCHDOG = 4
    } wakes;         /* The wake-ups that pool_unlock() is to perform. */
    size_t idle_min; /* The fewest idle workers since idle_ms. */
    uint64_t idle_ms;
    size_t surplus; /* The number of workers that should end. */
};

/* ---- loop_pool.c; under the lock ---- */

void pool_enter(struct loop_pool *pool, struct loop_seat *seat);
/* Queues an idle seat for a turn. */
void pool_ready(struct loop_pool *pool, struct loop_seat *seat);
/* Have one more thread look at the ready seats, if the cores allow it. */
void pool_summon(struct loop_pool *pool);
/* Keeps the watchdog from resting. Call it when a turn or a job may have to wait for a thread. */
void pool_alert(struct loop_pool *pool);
/* Releases the lock, and then wakes the threads that were summoned under it. */
void pool_unlock(struct loop_pool *pool);

/* ---- loop_seat.c; without the lock ---- */

struct turn {
    bool alive;
    /* When the loop needs its next turn. 0: at once; UINT64_MAX: only after an event. */
    uint64_t due_ms;
    /* A synced write that this thread must do next with seat_sync(), or NULL. */
    struct work_job *sync;
    bool deaf; /* Events need not wake the loop until that write is done. */
    uint64_t end_ns;
};

struct turn seat_turn(struct loop_seat *seat, bool has_mail, uint64_t began_ns);
/* True if the loop has requested a WORK_LARGE_SYNC within the last LOADED_MS. */
bool seat_is_loaded(const struct loop_seat *seat);
/* Runs the loop, blocking in it, until it is no longer heavily loaded or has ended. */
void seat_attend(struct loop_seat *seat);
/* Does a synced write and posts its result to the loop. Returns with the pool's lock held. */
void seat_sync(struct work_job *sync);

/* A moving average of durations that adapts within a few samples. A sample counts as at most 1
 * ms. */
static inline uint64_t recent_ns(uint64_t average, uint64_t latest)
{
    return average - average / 4 + (latest < NS_PER_MS ? latest : NS_PER_MS) / 4;
}

#endif
