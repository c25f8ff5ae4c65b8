/* When a group dozes, with a real core, a replica that the test describes, and no running loop. */
#include "tests/support/test.h"

#include "broker/host/group_internal.h"
#include "tests/support/broker_expect.h"

#include <inttypes.h>
#include <stdio.h>

enum { LONG_IDLE_MS = 60000, BUSY_MS = 20, IDLE_MS = 50 };

static struct harness *harness;
static struct group_host *host;
static struct replica_view replica;
static uint32_t heartbeat_ms;
static enum heartbeat_mode heartbeat_mode;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names. */
void __wrap_replica_host_glance(const struct replica_host *of, struct replica_view *view);
void __wrap_replica_host_view(const struct replica_host *of, struct replica_view *view);
void __wrap_replica_host_set_heartbeats(struct replica_host *of, uint32_t timeout_ms,
                                        enum heartbeat_mode mode);
void __wrap_replica_host_set_awaited(struct replica_host *of, bool is_awaited);

void __wrap_replica_host_glance(const struct replica_host *of, struct replica_view *view)
{
    (void)of;
    *view = replica;
}

void __wrap_replica_host_view(const struct replica_host *of, struct replica_view *view)
{
    __wrap_replica_host_glance(of, view);
}

void __wrap_replica_host_set_heartbeats(struct replica_host *of, uint32_t timeout_ms,
                                        enum heartbeat_mode mode)
{
    (void)of;
    heartbeat_ms = timeout_ms;
    heartbeat_mode = mode;
}

void __wrap_replica_host_set_awaited(struct replica_host *of, bool is_awaited)
{
    (void)of;
    (void)is_awaited;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static void never_ticks(uv_timer_t *timer)
{
    (void)timer;
    fail();
}

/* The host's core shares the machine of the harness's leader, which takes the requests. */
static int set_up(void **state)
{
    (void)state;
    harness = harness_new(1);
    struct harness_replica *leader = harness_leader(harness);
    leader->settings.scrub_rate = 0;
    replica = (struct replica_view){.state.leader_id = 1};
    host = mem_zalloc(sizeof *host);
    host->settings = &leader->settings;
    host->own_group = leader->group;
    host->own_group.election_timeout_ms = 200;
    host->own_group.heartbeat_interval_ms = BUSY_MS;
    host->own_group.idle_heartbeat_interval_ms = IDLE_MS;
    host->group = &host->own_group;
    host->view = mem_zalloc(sizeof *host->view);
    host->stopping = RUNNING;
    broker_init(&host->broker, host->settings, host->group, &leader->ports, &leader->log,
                (struct random){1});
    host->broker.machine = leader->machine;
    host->broker.state = leader->broker.state;
    assert_int_equal(uv_loop_init(&host->loop), 0);
    ticks_start(host, never_ticks);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    uv_close((uv_handle_t *)&host->ticks.timer, NULL);
    uv_close((uv_handle_t *)&host->ticks.due, NULL);
    uv_run(&host->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&host->loop), 0);
    broker_close(&host->broker);
    free(host->view);
    free(host);
    harness_free(harness);
    return 0;
}

static bool dozes_when_idle(void)
{
    ticks_await_next(host);
    host->loop.time += LONG_IDLE_MS;
    ticks_await_next(host);
    return host->ticks.dozes;
}

static void a_request_ends_a_doze_at_once(void **state)
{
    (void)state;
    ticks_await_next(host);
    assert_false(host->ticks.dozes);
    assert_true(dozes_when_idle());
    ticks_turn_end(host);
    assert_true(host->ticks.dozes);
    host->broker.counters.requests++;
    ticks_turn_end(host);
    assert_false(host->ticks.dozes);
    assert_in_range(uv_timer_get_due_in(&host->ticks.timer), 1, BROKER_TICK_MS);
}

static void a_replica_with_work_does_not_doze(void **state)
{
    (void)state;
    static const struct replica_view busy[] = {
        {.state.leader_id = 0},
        {.state.leader_id = 1, .syncing = true},
        {.state.leader_id = 1, .last_index = 1},
    };
    for (size_t i = 0; i < sizeof busy / sizeof busy[0]; i++) {
        replica = busy[i];
        assert_false(dozes_when_idle());
    }
}

static void only_the_leader_stays_awake_for_a_half_message(void **state)
{
    (void)state;
    struct harness_pipe *pipe = harness_connect(harness_leader(harness), 5000);
    send_message(pipe, 1, "T", "TRAN_MSG\001true\002PGROUP\001P\002UNIQ_KEY\001K\002",
                 slice_text("m"));
    harness_commit(harness);
    expect_answer(pipe, 1, 0);
    harness_disconnect(pipe);
    assert_false(dozes_when_idle());
    host->broker.state.role = REPLICA_FOLLOWER;
    assert_true(dozes_when_idle());
}

static void deliveries_that_are_due_close_together_share_a_timer(void **state)
{
    (void)state;
    harness_raise_level(harness);
    char properties[64];
    snprintf(properties, sizeof properties, "TIMER_DELIVER_MS\001%" PRIu64 "\002",
             broker_now_ms(&harness_leader(harness)->broker) + 3);
    struct harness_pipe *pipe = harness_connect(harness_leader(harness), 5000);
    send_message(pipe, 1, "T", properties, slice_text("m"));
    harness_commit(harness);
    expect_answer(pipe, 1, 0);
    harness_disconnect(pipe);
    host->broker.log_clock = harness_leader(harness)->broker.log_clock;
    ticks_turn_end(host);
    assert_int_equal(uv_timer_get_due_in(&host->ticks.due), 3);
    host->ticks.due_ms = 0;
    host->ticks.served_ms = uv_now(&host->loop);
    ticks_turn_end(host);
    assert_int_equal(uv_timer_get_due_in(&host->ticks.due), 10);
}

static void the_scrub_keeps_its_rate(void **state)
{
    (void)state;
    harness_leader(harness)->settings.scrub_rate = 1;
    host->scrub.due_ms = UINT64_MAX;
    assert_true(dozes_when_idle());
    host->scrub.due_ms = uv_now(&host->loop) + LONG_IDLE_MS + 2 * (uint64_t)BROKER_TICK_MS;
    assert_false(dozes_when_idle());
}

static void a_scan_of_the_meters_keeps_its_pace(void **state)
{
    (void)state;
    struct group_feed *feed = group_feed_new();
    group_monitor_init(host, feed);
    assert_true(dozes_when_idle());
    group_monitor_tick(host, 1);
    ticks_turn_end(host);
    assert_null(feed->series);
    assert_false(host->ticks.dozes);
    host->broker.tick_stepped = false; // As broker_tick() does.
    group_monitor_tick(host, 2);
    assert_non_null(feed->series);
    assert_true(dozes_when_idle());
    meters_close(&host->monitor.meters);
    group_feed_release(feed);
}

static void expect_heartbeats(uint32_t interval_ms, enum heartbeat_mode mode)
{
    ticks_pace_heartbeats(host);
    assert_int_equal(heartbeat_ms, interval_ms);
    assert_int_equal(heartbeat_mode, mode);
}

static void heartbeats_follow_the_doze_and_the_number_of_groups(void **state)
{
    (void)state;
    expect_heartbeats(BUSY_MS, HEARTBEATS_WHEN_DUE);
    assert_true(dozes_when_idle());
    expect_heartbeats(IDLE_MS, HEARTBEATS_IN_STEP);
    host->view->plan.hosted = 4;
    expect_heartbeats(IDLE_MS, HEARTBEATS_SHARED);
    host->own_group.election_timeout_ms = 4 * IDLE_MS - 1;
    expect_heartbeats(IDLE_MS, HEARTBEATS_WHEN_DUE);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_request_ends_a_doze_at_once),
        TEST(a_replica_with_work_does_not_doze),
        TEST(only_the_leader_stays_awake_for_a_half_message),
        TEST(deliveries_that_are_due_close_together_share_a_timer),
        TEST(the_scrub_keeps_its_rate),
        TEST(a_scan_of_the_meters_keeps_its_pace),
        TEST(heartbeats_follow_the_doze_and_the_number_of_groups),
    };
    return cmocka_run_group_tests_name("ticks", tests, NULL, NULL);
}
