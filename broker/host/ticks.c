#include "broker/core/consume/consume_service.h"
#include "broker/host/group_internal.h"
#include "broker/machine/consumers/pops.h"
#include "broker/machine/hooks.h"
#include "common/base/min_max.h"

enum { DOZE_AFTER_MS = LIMITS_PICK(2000, 100), DOZING_TICK_MS = 4 * BROKER_TICK_MS };
/* A consumer has no pull waiting while it handles a response, but will soon have one again. */
enum { AWAITED_MS = 1000 };
/* Deliveries that are due closer together than this share a log entry and its syncs. */
enum { DUE_GAP_MS = 10 };

static uint64_t activity(const struct group_host *host)
{
    const struct broker *broker = &host->broker;
    // The metadata group's requests do not count as activity, because every node reports to it each
    // second.
    uint64_t requests = host->group->metadata ? 0 : broker->counters.requests;
    return requests + machine_applied_index(broker->machine) + (broker->state.term << 32) +
           (broker->state.leader_id << 48);
}

/* Whether the group has timed work, such as delayed messages or check-backs. Clients would notice
 * if a leader did that late. */
static bool has_deadlines(const struct broker *broker)
{
    struct machine_counters counters;
    machine_counters(broker->machine, &counters);
    enum mirror_phase phase = mirror_standing(broker->machine).phase;
    return counters.delayed_waiting > 0 || counters.delayed_halves > 0 ||
           machine_transaction_next(broker->machine, TRANSACTION_PENDING, NULL) != NULL ||
           machine_popped_total(broker->machine) > 0 ||
           (phase != MIRROR_NONE && phase != MIRROR_FINISHED);
}

/* Whether the group may skip ticks. It may not while anything waits for the disk or the store,
 * because their stalls are measured in ticks. Nor while the store's scrub is due, which takes one
 * step per tick and would fall short of its rate. */
static bool is_at_rest(const struct group_host *host)
{
    struct replica_view view;
    if (host->stopping != RUNNING || host->recovery != RECOVERY_NONE) {
        return false;
    }
    replica_host_glance(host->replica, &view);
    return view.state.leader_id != 0 && !view.syncing && view.applied_index == view.last_index &&
           host->faults.disk.slower_ms == 0 && !host->broker.tick_stepped &&
           !store_scrub_needs_tick(host, uv_now(&host->loop) + DOZING_TICK_MS) &&
           !(broker_leads(&host->broker) && has_deadlines(&host->broker));
}

static void arm(struct group_host *host, bool dozes)
{
    uint64_t period_ms = dozes ? DOZING_TICK_MS : BROKER_TICK_MS;
    host->ticks.dozes = dozes;
    uv_timer_start(&host->ticks.timer, host->ticks.on_tick,
                   period_ms - uv_now(&host->loop) % period_ms, 0);
}

void ticks_start(struct group_host *host, uv_timer_cb on_tick)
{
    host->ticks = (struct ticks){.on_tick = on_tick};
    int failed = uv_timer_init(&host->loop, &host->ticks.timer);
    ASSERT(failed == 0);
    failed = uv_timer_init(&host->loop, &host->ticks.due);
    ASSERT(failed == 0);
    host->ticks.timer.data = host->ticks.due.data = host;
    arm(host, false);
}

void ticks_await_next(struct group_host *host)
{
    struct ticks *ticks = &host->ticks;
    uint64_t now = uv_now(&host->loop);
    if (ticks->activity != activity(host)) {
        ticks->activity = activity(host);
        ticks->active_ms = now;
    }
    arm(host, now >= ticks->active_ms + DOZE_AFTER_MS && is_at_rest(host));
}

void ticks_pace_heartbeats(struct group_host *host)
{
    const struct group_settings *group = host->group;
    bool dozes = host->ticks.dozes;
    uint32_t interval_ms = dozes ? group->idle_heartbeat_interval_ms : group->heartbeat_interval_ms;
    enum heartbeat_mode mode = interval_ms > group->election_timeout_ms / 4 ? HEARTBEATS_WHEN_DUE
                               : group_is_one_of_many(host)                 ? HEARTBEATS_SHARED
                               : dozes                                      ? HEARTBEATS_IN_STEP
                                                                            : HEARTBEATS_WHEN_DUE;
    replica_host_set_heartbeats(host->replica, interval_ms, mode);
}

static void on_due(uv_timer_t *timer)
{
    struct group_host *host = timer->data;
    host->ticks.due_ms = 0;
    if (host->stopping == RUNNING) {
        // The loop's clock and the log's round differently, so the timer may fire too soon.
        if (broker_serve_due(&host->broker)) {
            host->ticks.served_ms = uv_now(&host->loop);
        }
        turns_again(&host->turns);
    }
}

static void tell_of_waiting_pulls(struct group_host *host)
{
    uint64_t now_ms = uv_now(&host->loop);
    if (wait_list_count(&host->broker.consume->pulls.waits) > 0) {
        host->ticks.awaited_until_ms = now_ms + AWAITED_MS;
    }
    replica_host_set_awaited(host->replica, now_ms < host->ticks.awaited_until_ms);
}

void ticks_turn_end(struct group_host *host)
{
    tell_of_waiting_pulls(host);
    // A delayed message or a retry would otherwise be half a tick late.
    uint64_t wait_ms = host->stopping == RUNNING ? broker_next_due_ms(&host->broker) : 0;
    uint64_t due_ms = u64_max(uv_now(&host->loop) + wait_ms, host->ticks.served_ms + DUE_GAP_MS);
    if (wait_ms > 0 && wait_ms <= BROKER_TICK_MS &&
        (host->ticks.due_ms == 0 || due_ms < host->ticks.due_ms)) {
        host->ticks.due_ms = due_ms;
        uv_timer_start(&host->ticks.due, on_due, due_ms - uv_now(&host->loop), 0);
    }
    if (host->ticks.dozes && (host->ticks.activity != activity(host) || host->broker.tick_stepped ||
                              host->stopping != RUNNING)) {
        arm(host, false);
    }
}
