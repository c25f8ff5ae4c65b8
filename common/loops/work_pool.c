#include "common/loops/work_pool.h"

#include "common/base/buf.h"
#include "common/base/check.h"

#include <stdlib.h>
#include <uv.h>

struct lane {
    size_t width;
    size_t counted;
    struct list waiting;
};

struct worker {
    struct list link; /* In work_pool.busy or work_pool.idle. */
    struct work_pool *pool;
    uv_thread_t thread;
    uv_sem_t wake;
    struct work_job *job; /* A worker that is woken while this is NULL ends. */
    /* The lane whose limit the job counts against; NULL if the job is long or there is none. */
    struct lane *counts_in;
    uint64_t since_ms; /* When the worker began its job, or became idle. */
};

struct work_pool {
    uv_mutex_t lock;
    uv_cond_t drained;
    struct lane lanes[WORK_LANES];
    struct list busy;
    /* Idle workers, the most recently used first, so that the others can time out. */
    struct list idle;
};

static uint64_t now_ms(void)
{
    return uv_hrtime() / 1000000;
}

struct work_pool *work_pool_new(size_t cores)
{
    struct work_pool *pool = mem_zalloc(sizeof *pool);
    ASSERT(uv_mutex_init(&pool->lock) == 0 && uv_cond_init(&pool->drained) == 0);
    pool->lanes[LANE_UNQUEUED].width = SIZE_MAX;
    // Wide, since these jobs mostly wait for a disk.
    pool->lanes[LANE_ORDINARY].width = 8 + 4 * cores;
    pool->lanes[LANE_BACKGROUND].width = pool->lanes[LANE_ORDINARY].width;
    pool->lanes[LANE_BULK].width = (cores + 1) / 2;
    for (size_t i = 0; i < WORK_LANES; i++) {
        list_init(&pool->lanes[i].waiting);
    }
    list_init(&pool->busy);
    list_init(&pool->idle);
    return pool;
}

/* The job that may start now, or NULL. */
static struct work_job *next_job(const struct work_pool *pool)
{
    for (const struct lane *lane = pool->lanes; lane < pool->lanes + WORK_LANES; lane++) {
        if (!list_empty(&lane->waiting) && lane->counted < lane->width) {
            return CONTAINER_OF(lane->waiting.next, struct work_job, link);
        }
    }
    return NULL;
}

static bool has_waiting(const struct work_pool *pool)
{
    bool any = false;
    for (size_t i = 0; i < WORK_LANES; i++) {
        any = any || !list_empty(&pool->lanes[i].waiting);
    }
    return any;
}

static void count_in(struct worker *worker, struct lane *lane)
{
    if (worker->counts_in != NULL) {
        worker->counts_in->counted--;
    }
    worker->counts_in = lane;
    if (lane != NULL) {
        lane->counted++;
    }
}

static void assign(struct worker *worker, struct work_job *job)
{
    struct work_pool *pool = worker->pool;
    count_in(worker, job == NULL ? NULL : &pool->lanes[job->lane]);
    worker->job = job;
    worker->since_ms = now_ms();
    list_remove(&worker->link);
    list_prepend(job != NULL ? &pool->busy : &pool->idle, &worker->link);
    if (job != NULL) {
        list_remove(&job->link);
    }
}

static struct work_job *take_next(struct worker *worker)
{
    struct work_pool *pool = worker->pool;
    uv_mutex_lock(&pool->lock);
    assign(worker, NULL);
    struct work_job *job = next_job(pool);
    if (job != NULL) {
        assign(worker, job);
    } else if (list_empty(&pool->busy)) {
        uv_cond_signal(&pool->drained);
    }
    uv_mutex_unlock(&pool->lock);
    return job;
}

static void worker_main(void *argument)
{
    struct worker *worker = argument;
    for (uv_sem_wait(&worker->wake); worker->job != NULL; uv_sem_wait(&worker->wake)) {
        for (struct work_job *job = worker->job; job != NULL; job = take_next(worker)) {
            job->run(job);
        }
    }
}

/* Returns an idle worker, starting one if needed. NULL if the system refuses a thread;
 * work_pool_watch() tries again. */
static struct worker *idle_worker(struct work_pool *pool)
{
    if (!list_empty(&pool->idle)) {
        return CONTAINER_OF(pool->idle.next, struct worker, link);
    }
    struct worker *worker = mem_zalloc(sizeof *worker);
    worker->pool = pool;
    ASSERT(uv_sem_init(&worker->wake, 0) == 0);
    int error = uv_thread_create(&worker->thread, worker_main, worker);
    if (error == 0) {
        return worker;
    }
    if (list_empty(&pool->busy)) {
        FATAL("cannot start a thread: %s; raise the limit on tasks", uv_strerror(error));
    }
    uv_sem_destroy(&worker->wake);
    free(worker);
    return NULL;
}

/* Starts one waiting job, if possible. Releases the lock before it wakes the thread, which may run
 * at once. */
static bool start_and_unlock(struct work_pool *pool)
{
    struct work_job *job = next_job(pool);
    struct worker *worker = job == NULL ? NULL : idle_worker(pool);
    if (worker != NULL) {
        assign(worker, job);
    }
    uv_mutex_unlock(&pool->lock);
    if (worker != NULL) {
        uv_sem_post(&worker->wake);
    }
    return worker != NULL;
}

bool work_pool_submit(struct work_pool *pool, struct work_job *job)
{
    uv_mutex_lock(&pool->lock);
    bool is_first = !has_waiting(pool);
    list_append(&pool->lanes[job->lane].waiting, &job->link);
    return start_and_unlock(pool) && is_first;
}

/* Ends the threads that became idle before `before_ms`. */
static void end_idle(struct work_pool *pool, uint64_t before_ms)
{
    for (;;) {
        uv_mutex_lock(&pool->lock);
        struct worker *worker =
            list_empty(&pool->idle) ? NULL : CONTAINER_OF(pool->idle.prev, struct worker, link);
        bool ends = worker != NULL && worker->since_ms < before_ms;
        if (ends) {
            list_remove(&worker->link);
        }
        uv_mutex_unlock(&pool->lock);
        if (!ends) {
            return;
        }
        uv_sem_post(&worker->wake);
        uv_thread_join(&worker->thread);
        uv_sem_destroy(&worker->wake);
        free(worker);
    }
}

bool work_pool_watch(struct work_pool *pool)
{
    uv_mutex_lock(&pool->lock);
    uint64_t now = now_ms();
    LIST_FOREACH(at, &pool->busy)
    {
        struct worker *worker = CONTAINER_OF(at, struct worker, link);
        if (now >= worker->since_ms + WORK_LONG_MS) {
            count_in(worker, NULL);
        }
    }
    bool waits = has_waiting(pool);
    while (start_and_unlock(pool)) {
        uv_mutex_lock(&pool->lock);
        waits = has_waiting(pool);
    }
    end_idle(pool, now > THREAD_IDLE_MS ? now - THREAD_IDLE_MS : 0);
    return waits;
}

void work_pool_free(struct work_pool *pool)
{
    uv_mutex_lock(&pool->lock);
    ASSERT(next_job(pool) == NULL);
    while (!list_empty(&pool->busy)) {
        uv_cond_wait(&pool->drained, &pool->lock);
    }
    uv_mutex_unlock(&pool->lock);
    end_idle(pool, UINT64_MAX);
    uv_cond_destroy(&pool->drained);
    uv_mutex_destroy(&pool->lock);
    free(pool);
}
