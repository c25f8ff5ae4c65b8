#include "common/loops/disk_budget.h"

#include "common/base/buf.h"
#include "common/base/check.h"
#include "common/base/list.h"
#include "common/loops/disk_share.h"

#include <stdlib.h>
#include <uv.h>

struct disk_budget {
    struct io_pacer pacer;
    uv_mutex_t lock; /* Guards the members below. */
    uv_cond_t hurried;
    struct disk_share share;
    uint64_t waited_ns;
};

static struct disk_budget *lock_budget(struct io_pacer *pacer)
{
    struct disk_budget *budget = CONTAINER_OF(pacer, struct disk_budget, pacer);
    uv_mutex_lock(&budget->lock);
    return budget;
}

static bool is_yielding(struct io_pacer *pacer)
{
    struct disk_budget *budget = lock_budget(pacer);
    bool yielding = disk_share_is_yielding(&budget->share, uv_hrtime());
    uv_mutex_unlock(&budget->lock);
    return yielding;
}

/* Waits only once, however much other threads add to the rest meanwhile. */
static uint64_t begin_piece(struct io_pacer *pacer)
{
    struct disk_budget *budget = lock_budget(pacer);
    uint64_t wait_ns = disk_share_wait_ns(&budget->share, uv_hrtime());
    if (wait_ns > 0) {
        budget->waited_ns += wait_ns;
        (void)uv_cond_timedwait(&budget->hurried, &budget->lock, wait_ns);
    }
    uv_mutex_unlock(&budget->lock);
    return uv_hrtime();
}

static void end_piece(struct io_pacer *pacer, uint64_t began_ns)
{
    struct disk_budget *budget = lock_budget(pacer);
    disk_share_note_piece(&budget->share, began_ns, uv_hrtime());
    uv_mutex_unlock(&budget->lock);
}

struct disk_budget *disk_budget_new(void)
{
    struct disk_budget *budget = mem_zalloc(sizeof *budget);
    budget->pacer = (struct io_pacer){is_yielding, begin_piece, end_piece};
    ASSERT(uv_mutex_init(&budget->lock) == 0 && uv_cond_init(&budget->hurried) == 0);
    return budget;
}

void disk_budget_free(struct disk_budget *budget)
{
    uv_cond_destroy(&budget->hurried);
    uv_mutex_destroy(&budget->lock);
    free(budget);
}

struct io_pacer *disk_budget_pacer(struct disk_budget *budget)
{
    return budget == NULL ? NULL : &budget->pacer;
}

void disk_budget_note_sync(struct disk_budget *budget, uint64_t began_ns)
{
    uv_mutex_lock(&budget->lock);
    uint64_t now_ns = uv_hrtime();
    disk_share_note_sync(&budget->share, now_ns > began_ns ? now_ns - began_ns : 0, now_ns);
    uv_mutex_unlock(&budget->lock);
}

void disk_budget_hurry(struct disk_budget *budget)
{
    uv_mutex_lock(&budget->lock);
    disk_share_hurry(&budget->share, uv_hrtime());
    uv_cond_broadcast(&budget->hurried);
    uv_mutex_unlock(&budget->lock);
}

uint64_t disk_budget_waited_ms(struct disk_budget *budget)
{
    uv_mutex_lock(&budget->lock);
    uint64_t waited_ms = budget->waited_ns / 1000000;
    uv_mutex_unlock(&budget->lock);
    return waited_ms;
}
