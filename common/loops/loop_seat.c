/* A loop's side of the loop pool: runs the loop's turns, delivers its mail, and hands its blocking
 * work to other threads. */
#include "common/base/buf.h"
#include "common/base/check.h"
#include "common/base/min_max.h"
#include "common/loops/disk_budget.h"
#include "common/loops/loop_pool_internal.h"

#include <stdlib.h>

enum {
    LOADED_MS = 20,
    /* After a slower sync than this, requests are not made to wait for the next one. */
    QUICK_SYNC_NS = 3 * NS_PER_MS,
    /* The most iterations with which a turn sends its responses before a WORK_AWAITED_SYNC. */
    FINISHING_ITERATIONS = 3,
};

struct work {
    struct work_job job;
    struct loop_mail result;
    struct loop_seat *seat;
    enum loop_work_kind kind;
    uint64_t took_ns; /* Only of a small synced write. */
    uv_work_t *request;
    uv_work_cb run;
    uv_after_work_cb after;
};

/* ---- Mail ---- */

/* Queues mail for a loop; call with the pool's lock held. True if that made the seat ready to
 * run. */
static bool post(struct loop_seat *seat, struct loop_mail *mail)
{
    if (list_linked(&mail->link)) {
        return false;
    }
    list_append(&seat->mail, &mail->link);
    if (seat->state == SEAT_OUTSIDE || seat->state == SEAT_ATTENDED) {
        uv_async_send(&seat->bell);
    } else if (seat->state == SEAT_IDLE) {
        pool_ready(seat->pool, seat);
        return true;
    }
    return false;
}

void loop_mail_post(struct loop_seat *to, struct loop_mail *mail)
{
    uv_mutex_lock(&to->pool->lock);
    post(to, mail);
    uv_mutex_unlock(&to->pool->lock);
}

void loop_mail_recall(struct loop_seat *to, struct loop_mail *mail)
{
    uv_mutex_lock(&to->pool->lock);
    list_remove(&mail->link);
    uv_mutex_unlock(&to->pool->lock);
}

/* Delivers only the mail that is waiting now, so that the turn ends. Takes one item at a time,
 * since a delivery may recall the next. True if every item had `quiet` set. */
static bool deliver_mail(struct loop_seat *seat)
{
    bool quiet = true;
    uv_mutex_t *lock = &seat->pool->lock;
    struct list batch;
    list_init(&batch);
    uv_mutex_lock(lock);
    while (!list_empty(&seat->mail)) {
        list_append(&batch, list_pop(&seat->mail));
    }
    for (struct list *link; (link = list_pop(&batch)) != NULL; uv_mutex_lock(lock)) {
        struct loop_mail *mail = CONTAINER_OF(link, struct loop_mail, link);
        uv_mutex_unlock(lock);
        quiet = quiet && mail->quiet;
        mail->deliver(mail);
    }
    uv_mutex_unlock(lock);
    return quiet;
}

static void on_bell(uv_async_t *bell)
{
    deliver_mail(bell->data);
}

/* ---- Seats ---- */

struct loop_seat *loop_seat_new(struct loop_pool *pool, uv_loop_t *loop)
{
    struct loop_seat *seat = mem_zalloc(sizeof *seat);
    seat->pool = pool;
    seat->loop = loop;
    list_init(&seat->mail);
    ASSERT(uv_async_init(loop, &seat->bell, on_bell) == 0);
    seat->bell.data = seat;
    uv_unref((uv_handle_t *)&seat->bell);
    return seat;
}

void loop_seat_run(struct loop_seat *seat, void (*on_end)(void *context), void *context)
{
    struct loop_pool *pool = seat->pool;
    seat->on_end = on_end;
    seat->context = context;
    uv_mutex_lock(&pool->lock);
    pool_enter(pool, seat);
    pool_unlock(pool);
}

static void on_bell_closed(uv_handle_t *bell)
{
    free(bell->data);
}

void loop_seat_free(struct loop_seat *seat)
{
    // Lock, since the last poster of mail may still be using `bell`.
    uv_mutex_lock(&seat->pool->lock);
    ASSERT(seat->state == SEAT_OUTSIDE && seat->works == 0 && list_empty(&seat->mail));
    uv_mutex_unlock(&seat->pool->lock);
    uv_close((uv_handle_t *)&seat->bell, on_bell_closed);
}

/* Runs a few iterations of the loop without blocking. False if the loop has ended. */
static bool iterate(struct loop_seat *seat, uint64_t began_ns)
{
    bool alive = uv_run(seat->loop, UV_RUN_NOWAIT) != 0;
    // Iterate again at once: responses are sent in the next iteration, which should not wait behind
    // the other loops' turns.
    if (alive && seat->sync == NULL && uv_backend_timeout(seat->loop) == 0 &&
        uv_hrtime() < began_ns + NS_PER_MS) {
        alive = uv_run(seat->loop, UV_RUN_NOWAIT) != 0;
    }
    // Leave nothing for another thread to do while this one syncs.
    for (unsigned i = 0;
         i < FINISHING_ITERATIONS && alive && seat->awaits_sync &&
         uv_backend_timeout(seat->loop) == 0 && uv_hrtime() < seat->sync_ns + NS_PER_MS;
         i++) {
        alive = uv_run(seat->loop, UV_RUN_NOWAIT) != 0;
    }
    return alive;
}

struct turn seat_turn(struct loop_seat *seat, bool has_mail, uint64_t began_ns)
{
    bool quiet = false;
    seat->in_turn = true;
    if (has_mail) {
        uv_update_time(seat->loop);
        quiet = deliver_mail(seat) && seat->watched && uv_backend_timeout(seat->loop) != 0;
    }
    bool alive = quiet || iterate(seat, began_ns);
    struct turn turn = {.alive = alive, .sync = seat->sync};
    int timeout_ms = uv_backend_timeout(seat->loop);
    turn.due_ms = timeout_ms < 0    ? UINT64_MAX
                  : timeout_ms == 0 ? 0
                                    : uv_now(seat->loop) + (uint64_t)timeout_ms;
    turn.end_ns = uv_hrtime();
    latency_add(&seat->turns, u64_max(turn.end_ns, began_ns) - began_ns);
    if (seat->awaits_sync) {
        turn.deaf = timeout_ms != 0;
        turn.due_ms = u64_min(turn.due_ms, uv_now(seat->loop) + LOOP_DEAF_MS);
    } else if (seat->sync_ns != 0) {
        uint64_t tail_ns = turn.end_ns > seat->sync_ns ? turn.end_ns - seat->sync_ns : 0;
        seat->tail_ns = recent_ns(seat->tail_ns, tail_ns);
    }
    seat->in_turn = false;
    seat->sync = NULL;
    seat->awaits_sync = false;
    seat->sync_ns = 0;
    return turn;
}

const struct latency *loop_seat_turns(const struct loop_seat *seat)
{
    return &seat->turns;
}

bool seat_is_loaded(const struct loop_seat *seat)
{
    return uv_now(seat->loop) < seat->loaded_until_ms;
}

void seat_attend(struct loop_seat *seat)
{
    // Deliver waiting mail inside an iteration, because it needs that iteration's end.
    uv_async_send(&seat->bell);
    while (seat_is_loaded(seat) && uv_run(seat->loop, UV_RUN_ONCE) != 0) {
    }
}

/* ---- Work ---- */

static bool is_small_sync(enum loop_work_kind kind)
{
    return kind == WORK_SYNC || kind == WORK_AWAITED_SYNC;
}

static void deliver_result(struct loop_mail *mail)
{
    struct work work = *CONTAINER_OF(mail, struct work, result);
    free(CONTAINER_OF(mail, struct work, result));
    if (--work.seat->works == 0) {
        uv_unref((uv_handle_t *)&work.seat->bell);
    }
    if (is_small_sync(work.kind)) {
        work.seat->last_sync_ns = work.took_ns;
    }
    work.after(work.request, 0);
}

void loop_seat_set_budget(struct loop_seat *seat, struct disk_budget *budget)
{
    ASSERT(seat->works == 0);
    seat->budget = budget;
}

static void run_within_budget(struct work *work)
{
    struct disk_budget *budget = work->seat->budget;
    if (is_small_sync(work->kind)) {
        uint64_t began_ns = uv_hrtime();
        work->run(work->request);
        work->took_ns = u64_max(uv_hrtime(), began_ns) - began_ns;
        if (budget != NULL) {
            disk_budget_note_sync(budget, began_ns);
        }
        return;
    }
    struct io_pacer *pacer = work->kind == WORK_BACKGROUND ? disk_budget_pacer(budget) : NULL;
    uint64_t began = io_pacer_begin(pacer);
    work->run(work->request);
    io_pacer_end(pacer, began);
}

/* Runs blocking work and posts its result to the loop. Returns with the pool's lock held; true if
 * the seat has become ready to run. */
static bool run_and_post(struct work *work)
{
    run_within_budget(work);
    uv_mutex_lock(&work->seat->pool->lock);
    return post(work->seat, &work->result);
}

static void run_elsewhere(struct work_job *job)
{
    struct work *work = CONTAINER_OF(job, struct work, job);
    struct loop_pool *pool = work->seat->pool;
    if (run_and_post(work)) {
        pool_summon(pool);
    }
    pool_unlock(pool);
}

void seat_sync(struct work_job *sync)
{
    run_and_post(CONTAINER_OF(sync, struct work, job));
}

void loop_work(uv_loop_t *loop, struct loop_seat *seat, enum loop_work_kind kind, uv_work_t *work,
               uv_work_cb run, uv_after_work_cb after)
{
    static const enum work_lane lanes[] = {
        [WORK_ORDINARY] = LANE_ORDINARY,  [WORK_BACKGROUND] = LANE_BACKGROUND,
        [WORK_BULK] = LANE_BULK,          [WORK_UNQUEUED] = LANE_UNQUEUED,
        [WORK_SYNC] = LANE_UNQUEUED,      [WORK_AWAITED_SYNC] = LANE_UNQUEUED,
        [WORK_LARGE_SYNC] = LANE_UNQUEUED};
    if (seat == NULL) {
        ASSERT(uv_queue_work(loop, work, run, after) == 0);
        return;
    }
    ASSERT(seat->loop == loop);
    struct work *own = mem_alloc(sizeof *own);
    *own = (struct work){
        .job = {.run = run_elsewhere, .lane = lanes[kind]},
        .result = {.deliver = deliver_result},
        .seat = seat,
        .kind = kind,
        .request = work,
        .run = run,
        .after = after,
    };
    if (seat->works++ == 0) {
        uv_ref((uv_handle_t *)&seat->bell);
    }
    if (kind == WORK_LARGE_SYNC) {
        seat->loaded_until_ms = uv_now(loop) + LOADED_MS;
    }
    if (is_small_sync(kind) && seat->in_turn && seat->sync_ns == 0) {
        seat->sync_ns = uv_hrtime();
        seat->awaits_sync = kind == WORK_AWAITED_SYNC && seat->last_sync_ns < QUICK_SYNC_NS;
        if (seat->awaits_sync || seat->tail_ns < WAKE_NS) {
            seat->sync = &own->job;
            return;
        }
    }
    if (!work_pool_submit(seat->pool->works, &own->job)) {
        uv_mutex_lock(&seat->pool->lock);
        pool_alert(seat->pool);
        pool_unlock(seat->pool);
    }
}
