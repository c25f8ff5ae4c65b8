#include "broker/host/group_internal.h"

enum { DIRTY_SIZE_MAX = LIMITS_PICK(16 * 1024 * 1024, 2) };

static void resume(struct group_host *host)
{
    host->apply_gate.state = GATE_OPEN;
    host->apply_gate.closed_ms = 0;
    if (host->replica != NULL) {
        replica_host_resume_apply(host->replica);
    }
}

static void run_fetch(uv_work_t *work)
{
    ends_fetch_run(CONTAINER_OF(work, struct apply_gate, work)->fetch);
}

static void after_fetch(uv_work_t *work, int status)
{
    struct group_host *host = work->data;
    (void)status; // Work is never canceled.
    if (ends_fetch_end(host->machine, host->apply_gate.fetch) == STATUS_OK) {
        resume(host);
    } else {
        host->apply_gate.state = GATE_FAILED;
    }
}

static void run_paging(uv_work_t *work)
{
    paged_fetch_run(CONTAINER_OF(work, struct apply_gate, work)->rows);
}

static void after_paging(uv_work_t *work, int status)
{
    struct group_host *host = work->data;
    (void)status; // Work is never canceled.
    if (paged_fetch_end(host->apply_gate.rows)) {
        loop_work(&host->loop, host->seat, WORK_ORDINARY, work, run_paging, after_paging);
    } else {
        resume(host);
    }
}

static bool admits_rows(struct group_host *host, struct slice payload)
{
    struct apply_gate *gate = &host->apply_gate;
    enum status status = machine_foresee(host->machine, payload, &gate->rows);
    if (status == STATUS_BUSY) {
        gate->state = GATE_PAGING;
        gate->work.data = host;
        loop_work(&host->loop, host->seat, WORK_ORDINARY, &gate->work, run_paging, after_paging);
        return false;
    }
    apply_gate_close(gate);
    if (status != STATUS_OK) {
        kv_note_damage(host->kv);
        gate->state = GATE_FAILED;
    }
    return status == STATUS_OK;
}

void apply_gate_close(struct apply_gate *gate)
{
    paged_fetch_free(gate->rows);
    gate->rows = NULL;
}

static bool needs_checkpoint(const struct group_host *host)
{
    return machine_dirty_size(host->machine) >= DIRTY_SIZE_MAX &&
           machine_checkpoint_due(host->machine, host->group->checkpoint_size);
}

bool apply_gate_admits(void *context, struct slice payload)
{
    struct group_host *host = context;
    struct apply_gate *gate = &host->apply_gate;
    ASSERT(gate->state == GATE_OPEN);
    if (needs_checkpoint(host)) {
        gate->state = GATE_CHECKPOINT;
        return false;
    }
    gate->fetch = ends_fetch_begin(host->machine, payload);
    if (gate->fetch == NULL) {
        return admits_rows(host, payload);
    }
    gate->state = GATE_FETCHING;
    gate->work.data = host;
    loop_work(&host->loop, host->seat, WORK_ORDINARY, &gate->work, run_fetch, after_fetch);
    return false;
}

void apply_gate_tick(struct group_host *host)
{
    host->apply_gate.closed_ms += host->apply_gate.state == GATE_OPEN ? 0 : BROKER_TICK_MS;
    // Sends would soon wait for this checkpoint, or for the space that it frees.
    bool lags = host->checkpointer.busy && machine_dirty_size(host->machine) >= DIRTY_SIZE_MAX / 2;
    if (lags || host->checkpointer.short_of_space) {
        disk_budget_hurry(host->budget);
    }
}

bool apply_gate_awaits_checkpoint(const struct group_host *host)
{
    return host->apply_gate.state == GATE_CHECKPOINT && !host->checkpointer.busy;
}

void apply_gate_retry(struct group_host *host)
{
    if (host->apply_gate.state == GATE_CHECKPOINT && !needs_checkpoint(host)) {
        resume(host);
    }
}

bool apply_gate_stalls(const struct group_host *host)
{
    return host->apply_gate.closed_ms >= host->settings->disk_stall_ms;
}
