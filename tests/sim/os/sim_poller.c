/* What the product's loop pool stands on: common/loops/poller.h, and the duties of its threads. */
#include "common/base/buf.h"
#include "common/loops/loop_pool.h"
#include "common/loops/poller.h"
#include "tests/sim/os/sim_loop.h"
#include "tests/sim/os/sim_thread.h"

#include <stdlib.h>

void __real_loop_work(uv_loop_t *loop, struct loop_seat *seat, enum loop_work_kind kind,
                      uv_work_t *work, uv_work_cb run, uv_after_work_cb after);
void __wrap_loop_work(uv_loop_t *loop, struct loop_seat *seat, enum loop_work_kind kind,
                      uv_work_t *work, uv_work_cb run, uv_after_work_cb after);

struct waiter {
    struct list link;
    struct sim_thread *thread;
};

/* Memory of the process, so it has no event of its own: the last waiter sleeps until the time. */
struct poller {
    struct sim_host *host;
    struct list waiters; /* The latest first. */
    uint32_t tags[POLLER_EVENTS_MAX];
    size_t count;
    bool woken;
    uint64_t due_ms; /* UINT64_MAX: none. */
};

struct poller *poller_new(void)
{
    struct poller *poller = mem_zalloc(sizeof *poller);
    poller->host = sim_process_current()->host;
    poller->due_ms = UINT64_MAX;
    list_init(&poller->waiters);
    return poller;
}

void poller_free(struct poller *poller)
{
    ASSERT(list_empty(&poller->waiters));
    free(poller);
}

/* Let the latest waiter look, now or at the time. */
static void alert(struct poller *poller)
{
    if (list_empty(&poller->waiters)) {
        return;
    }
    struct sim_thread *thread = CONTAINER_OF(poller->waiters.next, struct waiter, link)->thread;
    if (poller->count > 0 || poller->woken) {
        sim_thread_wake(thread);
    } else if (poller->due_ms != UINT64_MAX) {
        uint64_t at_us = sim_host_when(poller->host, poller->due_ms * SIM_MS);
        sim_thread_wake_at(thread, at_us > sim_now_us() ? at_us : sim_now_us() + 1);
    }
}

void sim_poller_report(struct sim_loop *loop)
{
    struct poller *poller = loop->poller;
    loop->poller = NULL;
    ASSERT(poller->count < POLLER_EVENTS_MAX);
    poller->tags[poller->count++] = loop->tag;
    alert(poller);
}

void poller_add(struct poller *poller, uv_loop_t *loop, uint32_t tag)
{
    struct sim_loop *own = sim_loop_of(loop);
    own->poller = poller;
    own->tag = tag;
    if (!list_empty(&own->ready)) {
        sim_poller_report(own);
    }
}

void poller_renew(struct poller *poller, uv_loop_t *loop, uint32_t tag)
{
    poller_add(poller, loop, tag);
}

void poller_remove(struct poller *poller, uv_loop_t *loop)
{
    (void)poller;
    sim_loop_of(loop)->poller = NULL;
}

static bool has_news(struct poller *poller)
{
    if (sim_host_monotonic_us(poller->host) / SIM_MS >= poller->due_ms) {
        poller->due_ms = UINT64_MAX;
        poller->woken = true;
    }
    return poller->count > 0 || poller->woken;
}

size_t poller_wait(struct poller *poller, bool block, uint32_t tags[POLLER_EVENTS_MAX])
{
    struct waiter waiter = {.thread = sim_thread_current()};
    if (block) {
        list_prepend(&poller->waiters, &waiter.link);
        // Even with news: time must pass, however often loops become ready.
        do {
            alert(poller);
            sim_thread_block();
        } while (!has_news(poller));
        list_remove(&waiter.link);
    }
    size_t count = poller->count;
    memcpy(tags, poller->tags, count * sizeof *tags);
    poller->count = 0;
    poller->woken = false;
    alert(poller);
    // Mail is delivered before uv_run(), and belongs to the turn.
    sim_thread_set_duty(SIM_DUTY_LOOP);
    return count;
}

void poller_wake(struct poller *poller)
{
    poller->woken = true;
    alert(poller);
}

void poller_wake_at(struct poller *poller, uint64_t due_ms)
{
    poller->due_ms = due_ms;
    alert(poller);
}

static void run_with_duty(uv_work_t *work, enum sim_duty duty)
{
    enum sim_duty before = sim_thread_duty();
    sim_thread_set_duty(duty);
    work->work_cb(work);
    sim_thread_set_duty(before);
}

static void run_ordinary(uv_work_t *work)
{
    run_with_duty(work, SIM_DUTY_POOL);
}

static void run_unqueued(uv_work_t *work)
{
    run_with_duty(work, SIM_DUTY_OTHER);
}

void __wrap_loop_work(uv_loop_t *loop, struct loop_seat *seat, enum loop_work_kind kind,
                      uv_work_t *work, uv_work_cb run, uv_after_work_cb after)
{
    work->work_cb = run;
    __real_loop_work(loop, seat, kind, work, kind < WORK_UNQUEUED ? run_ordinary : run_unqueued,
                     after);
}
