/* The threads of the loop pool. A worker runs turns, does the synced write that a turn has left for
 * it, or waits in the poller, where an event wakes it directly. It parks while every core is
 * running a turn. */
#include "common/base/buf.h"
#include "common/base/check.h"
#include "common/loops/loop_pool_internal.h"

#include <stdlib.h>

enum {
    WATCH_PERIOD_MS = 25,
    /* The watchdog's period while nothing waits for a thread, when its only job is to end idle
     * threads. */
    REST_PERIOD_MS = 500,
    /* A turn that has taken this long no longer counts as occupying a core. */
    STUCK_NS = 5 * NS_PER_MS,
    /* A loop whose turns take this long is heavy. Each heavy turn alternates with a batch of the
     * other loops' turns. */
    HEAVY_NS = 250 * 1000,
    /* The time that all light loops together get between two turns of heavy loops. */
    LIGHT_SHARE_NS = NS_PER_MS,
    /* How often events are polled while every worker has turns to run. */
    POLL_PERIOD_NS = NS_PER_MS,
    IDLE_WORKERS_KEPT = 2,
    FEW_SEATS_PER_CORE = 4,
};

struct worker {
    struct list link;
    struct loop_pool *pool;
    uv_thread_t thread;
    enum { WORKER_BETWEEN, WORKER_IN_TURN, WORKER_STUCK } state;
    uint64_t began_ns;
};

static void worker_main(void *argument);

/* ---- Ready seats ---- */

static bool has_ready(const struct loop_pool *pool)
{
    return !list_empty(&pool->light) || !list_empty(&pool->heavy);
}

void pool_ready(struct loop_pool *pool, struct loop_seat *seat)
{
    ASSERT(seat->state == SEAT_IDLE);
    seat->state = SEAT_READY;
    heap_remove(&pool->timers, &seat->timer);
    list_append(seat->turn_ns < HEAVY_NS ? &pool->light : &pool->heavy, &seat->ready);
}

static struct loop_seat *take_ready(struct loop_pool *pool)
{
    bool light =
        list_empty(&pool->heavy) || (!list_empty(&pool->light) && pool->light_ns < LIGHT_SHARE_NS);
    struct loop_seat *seat =
        CONTAINER_OF(list_pop(light ? &pool->light : &pool->heavy), struct loop_seat, ready);
    // Charge each turn an extra microsecond, so that it counts even if the clock measured no time.
    pool->light_ns = light ? pool->light_ns + seat->turn_ns + 1000 : 0;
    seat->state = SEAT_RUNNING;
    return seat;
}

static void expire_timers(struct loop_pool *pool, uint64_t now_ns)
{
    struct heap_node *first;
    while ((first = heap_first(&pool->timers)) != NULL && first->due <= now_ns / NS_PER_MS) {
        pool_ready(pool, CONTAINER_OF(first, struct loop_seat, timer));
    }
}

/* Makes the poller wake up for the earliest timer. A pending wake-up is never postponed, since one
 * that comes too early only causes another check. */
static void set_wake_up(struct loop_pool *pool, uint64_t now_ns)
{
    const struct heap_node *first = heap_first(&pool->timers);
    if (first != NULL && (first->due < pool->wake_ms || pool->wake_ms <= now_ns / NS_PER_MS)) {
        pool->wake_ms = first->due;
        poller_wake_at(pool->poller, first->due);
    }
}

void pool_enter(struct loop_pool *pool, struct loop_seat *seat)
{
    ASSERT(seat->state == SEAT_OUTSIDE);
    for (seat->tag = 0; seat->tag < pool->seat_capacity && pool->seats[seat->tag] != NULL;) {
        seat->tag++;
    }
    if (seat->tag == pool->seat_capacity) {
        pool->seats = mem_realloc(pool->seats, ++pool->seat_capacity * sizeof(struct loop_seat *));
    }
    pool->seats[seat->tag] = seat;
    pool->seat_count++;
    seat->state = SEAT_IDLE;
    seat->watched = true;
    poller_add(pool->poller, seat->loop, seat->tag);
    pool_ready(pool, seat);
    pool_summon(pool);
}

/* ---- Workers ---- */

static bool cores_taken(const struct loop_pool *pool)
{
    return pool->running >= pool->cores + pool->extra;
}

void pool_alert(struct loop_pool *pool)
{
    pool->wakes |= pool->watch == WATCH_RESTING ? WAKE_WATCHDOG : 0;
    pool->watch = WATCH_ALERTED;
}

/* Starts a worker thread. If the system refuses, the watchdog tries again later. */
static void start_worker(struct loop_pool *pool)
{
    struct worker *worker = mem_zalloc(sizeof *worker);
    worker->pool = pool;
    int error = uv_thread_create(&worker->thread, worker_main, worker);
    if (error == 0) {
        list_append(&pool->workers, &worker->link);
        pool->coming++;
    } else if (list_empty(&pool->workers)) {
        FATAL("cannot start a thread: %s; raise the limit on tasks", uv_strerror(error));
    } else {
        free(worker);
        pool_alert(pool);
    }
}

/* Wake an idle worker; false if there is none. */
static bool wake_idle(struct loop_pool *pool)
{
    if (pool->polling > 0) {
        pool->poller_woken = true;
        pool->wakes |= WAKE_POLLER;
    } else if (pool->parked > 0) {
        pool->parked--;
        pool->unparks++;
        pool->coming++;
        pool->wakes |= WAKE_PARKED;
    } else {
        return false;
    }
    return true;
}

void pool_summon(struct loop_pool *pool)
{
    if (!cores_taken(pool) && pool->coming == 0 && !pool->poller_woken && !wake_idle(pool)) {
        start_worker(pool);
    }
}

/* Wakes threads only after unlocking, because a woken thread often takes the waker's core and would
 * find the lock held. */
void pool_unlock(struct loop_pool *pool)
{
    unsigned wakes = pool->wakes;
    pool->wakes = 0;
    uv_mutex_unlock(&pool->lock);
    if ((wakes & WAKE_POLLER) != 0) {
        poller_wake(pool->poller);
    }
    if ((wakes & WAKE_PARKED) != 0) {
        uv_cond_signal(&pool->unpark);
    }
    if ((wakes & WAKE_WATCHDOG) != 0) {
        uv_cond_signal(&pool->watchdog_wake);
    }
}

/* Call before this worker is busy for some time. Makes sure that another worker handles events and
 * timers meanwhile, and also the ready loops if `for_long`. Releases the lock. */
static void leave_to_others(struct loop_pool *pool, uint64_t now_ns, bool for_long)
{
    set_wake_up(pool, now_ns);
    if (pool->polling == 0 || (for_long && has_ready(pool))) {
        pool_summon(pool);
    }
    pool_unlock(pool);
}

static void leave_pool(struct loop_pool *pool, struct loop_seat *seat)
{
    poller_remove(pool->poller, seat->loop);
    pool->seats[seat->tag] = NULL;
    pool->seat_count--;
    seat->state = SEAT_OUTSIDE;
    if (!list_empty(&seat->mail)) {
        uv_async_send(&seat->bell);
    }
    pool_unlock(pool);
    seat->on_end(seat->context);
    uv_mutex_lock(&pool->lock);
}

static void rest(struct loop_pool *pool, struct loop_seat *seat, uint64_t due_ms, uint64_t began_ms)
{
    seat->state = SEAT_IDLE;
    if (due_ms == 0 || (!seat->watched && !seat->deaf) || !list_empty(&seat->mail)) {
        pool_ready(pool, seat);
    } else if (due_ms != UINT64_MAX) {
        // Wait at least until the next millisecond, because libuv may read a coarser clock that has
        // not reached the due time yet.
        heap_put(&pool->timers, &seat->timer, due_ms > began_ms ? due_ms : began_ms + 1, seat->tag);
    }
}

/* Whether this worker may dedicate itself to one heavily loaded loop. Another worker must be left
 * for the other loops, and the system may refuse to start one. */
static bool may_attend(struct loop_pool *pool, const struct loop_seat *seat)
{
    if (!seat_is_loaded(seat) || pool->seat_count > FEW_SEATS_PER_CORE * pool->cores) {
        return false;
    }
    pool_summon(pool);
    return pool->polling + pool->parked + pool->coming + pool->running > 0;
}

/* Dedicates this worker to a loop while that is heavily loaded, because the kernel keeps the cores
 * busier if such a loop's events wake a thread of its own. The turn that follows finds out whether
 * the loop has ended. */
static void attend(struct loop_pool *pool, struct loop_seat *seat, uint64_t now_ns)
{
    seat->state = SEAT_ATTENDED;
    leave_to_others(pool, now_ns, true);
    seat_attend(seat);
    uv_mutex_lock(&pool->lock);
    seat->state = SEAT_RUNNING;
}

static void run_turn(struct worker *worker, uint64_t now_ns)
{
    struct loop_pool *pool = worker->pool;
    struct loop_seat *seat = take_ready(pool);
    if (may_attend(pool, seat)) {
        attend(pool, seat, now_ns);
        now_ns = uv_hrtime();
    }
    bool has_mail = !list_empty(&seat->mail);
    worker->state = WORKER_IN_TURN;
    worker->began_ns = now_ns;
    pool->running++;
    if (cores_taken(pool)) {
        pool_alert(pool);
    }
    leave_to_others(pool, now_ns, seat->turn_ns >= WAKE_NS || pool->extra > 0);

    struct turn turn = seat_turn(seat, has_mail, now_ns);
    if (turn.alive && !turn.deaf && !atomic_exchange(&seat->watched, true)) {
        poller_renew(pool->poller, seat->loop, seat->tag);
    }

    uv_mutex_lock(&pool->lock);
    pool->running -= worker->state == WORKER_IN_TURN;
    worker->state = WORKER_BETWEEN;
    seat->turn_ns = recent_ns(seat->turn_ns, turn.end_ns > now_ns ? turn.end_ns - now_ns : 0);
    if (!turn.alive) {
        leave_pool(pool, seat);
        return;
    }
    seat->deaf = turn.deaf;
    rest(pool, seat, turn.due_ms, now_ns / NS_PER_MS);
    if (turn.sync != NULL) {
        leave_to_others(pool, turn.end_ns, true);
        seat_sync(turn.sync);
    }
}

static void poll_seats(struct loop_pool *pool, uint64_t now_ns)
{
    uint32_t tags[POLLER_EVENTS_MAX];
    bool block = !has_ready(pool);
    set_wake_up(pool, now_ns);
    pool->polling += block;
    pool_unlock(pool);
    size_t count = poller_wait(pool->poller, block, tags);
    uv_mutex_lock(&pool->lock);
    pool->polling -= block;
    pool->poller_woken = false;
    pool->polled_ns = uv_hrtime();
    for (size_t i = 0; i < count; i++) {
        // The tag may be of a seat that has left the pool; that is harmless.
        struct loop_seat *seat = pool->seats[tags[i]];
        if (seat != NULL) {
            seat->watched = false;
        }
        if (seat != NULL && seat->state == SEAT_IDLE && !seat->deaf) {
            pool_ready(pool, seat);
        }
    }
}

static void park(struct loop_pool *pool)
{
    ASSERT(pool->wakes == 0);
    pool->parked++;
    while (pool->unparks == 0) {
        uv_cond_wait(&pool->unpark, &pool->lock);
    }
    pool->unparks--;
    pool->coming--;
}

static void worker_main(void *argument)
{
    struct worker *worker = argument;
    struct loop_pool *pool = worker->pool;
    uv_mutex_lock(&pool->lock);
    pool->coming--;
    for (;;) {
        uint64_t now_ns = uv_hrtime();
        expire_timers(pool, now_ns);
        if (pool->surplus > 0 && !has_ready(pool)) {
            break;
        }
        if (cores_taken(pool)) {
            park(pool);
        } else if (has_ready(pool) &&
                   (pool->polling > 0 || now_ns < pool->polled_ns + POLL_PERIOD_NS)) {
            run_turn(worker, now_ns);
        } else {
            poll_seats(pool, now_ns);
        }
    }
    list_remove(&worker->link);
    list_append(&pool->ended, &worker->link);
    if (--pool->surplus > 0) {
        wake_idle(pool);
    }
    if (pool->stopping) {
        uv_cond_signal(&pool->watchdog_wake);
        pool_unlock(pool);
    } else {
        leave_to_others(pool, uv_hrtime(), true);
    }
}

/* ---- The watchdog ---- */

static void find_stuck(struct loop_pool *pool, uint64_t now_ns)
{
    size_t stuck = 0;
    bool was_full = cores_taken(pool);
    LIST_FOREACH(at, &pool->workers)
    {
        struct worker *worker = CONTAINER_OF(at, struct worker, link);
        if (worker->state == WORKER_IN_TURN && now_ns >= worker->began_ns + STUCK_NS) {
            worker->state = WORKER_STUCK;
            pool->running--;
        }
        stuck += worker->state == WORKER_STUCK;
    }
    // If all turns are stuck, allow twice as many extra ones, because many more may get stuck in
    // the same way.
    pool->extra = was_full && pool->running == 0 ? 2 * stuck : 0;
}

static void find_surplus(struct loop_pool *pool, uint64_t now_ms)
{
    size_t idle = pool->polling + pool->parked;
    pool->idle_min = idle < pool->idle_min ? idle : pool->idle_min;
    if (now_ms >= pool->idle_ms + THREAD_IDLE_MS) {
        pool->surplus = pool->idle_min > IDLE_WORKERS_KEPT ? pool->idle_min - IDLE_WORKERS_KEPT : 0;
        pool->idle_min = idle;
        pool->idle_ms = now_ms;
    }
}

/* Joins and frees the workers that have ended. Releases the lock during each join. */
static void join_ended(struct loop_pool *pool)
{
    for (struct list *link; (link = list_pop(&pool->ended)) != NULL; uv_mutex_lock(&pool->lock)) {
        struct worker *worker = CONTAINER_OF(link, struct worker, link);
        pool_unlock(pool);
        uv_thread_join(&worker->thread);
        free(worker);
    }
}

/* Sleeps until the watchdog's next check. It sleeps longer while the pool is calm, or its wake-ups
 * would be a good part of an idle node's work. */
static void await_next_look(struct loop_pool *pool, bool work_waits)
{
    bool rests = pool->watch == WATCH_CALM && !work_waits && !pool->stopping && pool->extra == 0 &&
                 !cores_taken(pool);
    pool->watch = rests ? WATCH_RESTING : pool->watch;
    (void)uv_cond_timedwait(&pool->watchdog_wake, &pool->lock,
                            (uint64_t)(rests ? REST_PERIOD_MS : WATCH_PERIOD_MS) * NS_PER_MS);
}

static void watchdog_main(void *argument)
{
    struct loop_pool *pool = argument;
    uv_mutex_lock(&pool->lock);
    while (!pool->stopping || !list_empty(&pool->workers)) {
        uint64_t now_ns = uv_hrtime();
        pool->watch = pool->watch == WATCH_ALERTED ? WATCH_LOOKING : WATCH_CALM;
        find_stuck(pool, now_ns);
        find_surplus(pool, now_ns / NS_PER_MS);
        if (pool->stopping) {
            pool->surplus = SIZE_MAX;
            wake_idle(pool);
        } else if (has_ready(pool) || pool->polling == 0) {
            pool_summon(pool);
        }
        pool_unlock(pool);
        bool work_waits = work_pool_watch(pool->works);
        uv_mutex_lock(&pool->lock);
        join_ended(pool);
        if (!pool->stopping || !list_empty(&pool->workers)) {
            await_next_look(pool, work_waits);
        }
    }
    join_ended(pool);
    pool_unlock(pool);
}

struct loop_pool *loop_pool_new(size_t cores)
{
    ASSERT(cores > 0);
    struct loop_pool *pool = mem_zalloc(sizeof *pool);
    pool->poller = poller_new();
    pool->works = work_pool_new(cores);
    pool->cores = cores;
    list_init(&pool->light);
    list_init(&pool->heavy);
    list_init(&pool->workers);
    list_init(&pool->ended);
    ASSERT(uv_mutex_init(&pool->lock) == 0);
    ASSERT(uv_cond_init(&pool->unpark) == 0 && uv_cond_init(&pool->watchdog_wake) == 0);
    int error = uv_thread_create(&pool->watchdog, watchdog_main, pool);
    if (error != 0) {
        FATAL("cannot start a thread: %s; raise the limit on tasks", uv_strerror(error));
    }
    return pool;
}

void loop_pool_free(struct loop_pool *pool)
{
    uv_mutex_lock(&pool->lock);
    for (uint32_t i = 0; i < pool->seat_capacity; i++) {
        ASSERT(pool->seats[i] == NULL);
    }
    pool->stopping = true;
    uv_cond_signal(&pool->watchdog_wake);
    pool_unlock(pool);
    uv_thread_join(&pool->watchdog);
    work_pool_free(pool->works);
    poller_free(pool->poller);
    heap_close(&pool->timers);
    uv_cond_destroy(&pool->unpark);
    uv_cond_destroy(&pool->watchdog_wake);
    uv_mutex_destroy(&pool->lock);
    free(pool->seats);
    free(pool);
}
