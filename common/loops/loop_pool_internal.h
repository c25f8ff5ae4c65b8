/* Inside of the loop pool: loop_pool.c has its threads, loop_seat.c a loop's turn, work and mail.
 */
#ifndef COMMON_LOOPS_LOOP_POOL_INTERNAL_H
#define COMMON_LOOPS_LOOP_POOL_INTERNAL_H

#include "common/base/heap.h"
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
    SEAT_OUTSIDE, /* Its owner runs the loop. */
    SEAT_IDLE,
    SEAT_READY,
    SEAT_RUNNING,
    SEAT_ATTENDED, /* A worker stays with it, and waits in the loop itself. */
};

struct loop_seat {
    struct loop_pool *pool;
    uv_loop_t *loop;
    void (*on_end)(void *context);
    void *context;

    /* Under the pool's lock. */
    enum seat_state state;
    uint32_t tag;
    struct list ready;
    struct heap_node timer;
    struct list mail;
    uint64_t turn_ns;     /* How long its recent turns took. */
    _Atomic bool watched; /* The poller will report it. */

    /* Of the loop's thread. */
    uv_async_t bell; /* For mail while it is outside or attended. */
    size_t works;
    bool in_turn;
    struct work_job *sync;    /* Left for the end of the turn. */
    uint64_t sync_ns;         /* When this turn asked for a sync; 0: it did not. */
    uint64_t tail_ns;         /* How long recent turns went on after that. */
    uint64_t loaded_until_ms; /* Loop time. */
};

/* The watchdog rests after two looks without an alert. */
enum watch { WATCH_ALERTED, WATCH_LOOKING, WATCH_CALM, WATCH_RESTING };

struct loop_pool {
    struct poller *poller;
    struct work_pool *works;
    size_t cores;
    uv_thread_t watchdog;

    uv_mutex_t lock; /* For the rest. */
    bool stopping;
    uv_cond_t watchdog_wake;
    enum watch watch;
    struct loop_seat **seats; /* In the pool, by tag; NULL: free. */
    uint32_t seat_capacity;
    size_t seat_count;
    struct heap timers;
    uint64_t wake_ms; /* When the poller ends a wait; past: never. */
    uint64_t polled_ns;
    struct list light; /* Ready seats with short turns, */
    struct list heavy; /* and with long ones. */
    uint64_t light_ns; /* Spent on the former since one of the latter began. */

    struct list workers;
    struct list ended; /* To be joined. */
    uv_cond_t unpark;
    size_t running; /* Turns that count against the cores. */
    size_t extra;   /* Turns that may run beyond them, while the others are stuck. */
    size_t polling;
    size_t parked;
    size_t unparks;    /* Parked workers that may go on. */
    size_t coming;     /* Workers that were started or unparked, and have not looked yet. */
    bool poller_woken; /* A polling one is on its way. */
    enum {
        WAKE_POLLER = 1,
        WAKE_PARKED = 2,
        WAKE_WATCHDOG = 4
    } wakes;         /* For pool_unlock() to do. */
    size_t idle_min; /* The fewest idle workers since idle_ms. */
    uint64_t idle_ms;
    size_t surplus; /* Workers that are to end. */
};

/* ---- loop_pool.c; under the lock ---- */

void pool_enter(struct loop_pool *pool, struct loop_seat *seat);
/* An idle seat has something to do. */
void pool_ready(struct loop_pool *pool, struct loop_seat *seat);
/* Have one more thread look at the ready seats, if the cores allow it. */
void pool_summon(struct loop_pool *pool);
/* A turn or a job may come to wait for a thread, so the watchdog must not rest. */
void pool_alert(struct loop_pool *pool);
/* Unlock, and wake who was summoned. */
void pool_unlock(struct loop_pool *pool);

/* ---- loop_seat.c; without the lock ---- */

struct turn {
    bool alive;
    uint64_t due_ms;       /* 0: at once; UINT64_MAX: only after an event. */
    struct work_job *sync; /* For this thread to do next, with seat_sync(); or NULL. */
    uint64_t end_ns;
};

struct turn seat_turn(struct loop_seat *seat, bool has_mail, uint64_t began_ns);
/* It has asked for a large sync just now. */
bool seat_is_loaded(const struct loop_seat *seat);
/* Run the loop, waiting in it, until it is no longer loaded or has ended. */
void seat_attend(struct loop_seat *seat);
/* Returns with the lock held, and the result posted. */
void seat_sync(struct work_job *sync);

/* A moving average that follows within a few values. */
static inline uint64_t recent_ns(uint64_t average, uint64_t latest)
{
    return average - average / 4 + (latest < NS_PER_MS ? latest : NS_PER_MS) / 4;
}

#endif
