/* Claims between two broker groups: each case ends in one delivery, or waits and says why. */
#include "broker/machine/transactions/claims.h"
#include "common/remoting/extension.h"
#include "tests/support/test.h"
#include "tests/unit/broker/core/txn/twin_fixture.h"

#include <stdio.h>

#define DUPLICATE "\"duplicate\":true"
#define PENDING "\"state\":\"pending\""
#define EXPIRED "\"state\":\"expired\""

enum { HOUR_MS = 3600 * 1000, NO_LEADER = 14, NOT_SUPPORTED = 3, NO_PERMISSION = 16 };

/* Our group's clock is wrong while it stores a new pair of twins. */
static void store_twins_with_clock_ahead(uint64_t ms)
{
    twins.own.harness->now_ms += ms;
    twins.own.half = make_half(twins.own.pipe, "AHEAD");
    twins.own.harness->now_ms -= ms;
    twins.other.half = make_half(twins.other.pipe, "AHEAD");
}

/* Opens a claim that ends the other twin, loses the response, and deletes the topic here. */
static void lose_the_topic_in_mid_claim(void)
{
    twins.muted = true;
    assert_int_equal(commit_by_check(), 0);
    assert_int_equal(end_half(twins.other.pipe, &twins.other.half, "8", "P"), 0);
    assert_int_equal(visible(&twins.other), 0);
    delete_topic(&twins.own);
    twins.muted = false;
    twins_advance(6000);
}

static void a_twin_committed_long_ago_is_found(void **state)
{
    (void)state;
    decide_and_forget(&twins.other, "8");
    assert_int_equal(commit_by_check(), 0);
    assert_shown(DUPLICATE);
}

static void a_twin_rolled_back_long_ago_is_no_obstacle(void **state)
{
    (void)state;
    decide_and_forget(&twins.other, "12");
    assert_int_equal(commit_by_check(), 1);
}

static void a_forgotten_twin_in_the_same_group_is_found(void **state)
{
    (void)state;
    decide_and_forget(&twins.own, "8");
    twins.own.half = make_half(twins.own.pipe, "KEY");
    assert_shown(PENDING);
    assert_int_equal(commit_by_check(), 1);
    assert_shown(DUPLICATE);
}

static void only_a_broker_without_claims_abstains(void **state)
{
    (void)state;
    twins.other_code = NO_LEADER;
    assert_int_equal(commit_by_check(), 0);
    assert_shown("waiting for broker group other");
    twins.other_code = NO_PERMISSION; // As a raftmq group with another cluster key.
    assert_int_equal(commit_by_check(), 0);
    twins.other_code = NOT_SUPPORTED;
    assert_int_equal(commit_by_check(), 1);
}

static void an_operators_commit_claims(void **state)
{
    (void)state;
    assert_int_equal(end_half(twins.other.pipe, &twins.other.half, "8", "P"), 0);
    assert_int_equal(settle("commit", false), 0);
    assert_int_equal(visible(&twins.own), 0);
    assert_shown(DUPLICATE);
}

static void a_silent_nameserver_names_no_peers(void **state)
{
    (void)state;
    assert_int_equal(end_half(twins.other.pipe, &twins.other.half, "8", "P"), 0);
    twins.own.pipe->replica->route = NULL;
    assert_int_equal(commit_by_check(), 0);
    assert_shown(DUPLICATE);
    twins.own.half = make_half(twins.own.pipe, "WITHOUT A TWIN");
    assert_int_equal(commit_by_check(), 0);
    assert_shown("waiting for a nameserver");
}

#define LATE "{\"cluster\":\"C1\",\"brokerName\":\"late\",\"brokerAddrs\":{\"0\":\"10.0.0.8:1\"}}"
static const char late_in_cluster[] = "{\"brokerAddrTable\":{\"late\":" LATE "}}";
static const char late_in_route[] = "{\"queueDatas\":[],\"brokerDatas\":[" LATE "]}";

/* The group "late" probes ours. Well before the next periodic look, our log must name it. */
static void assert_met_by_its_probe(void)
{
    const struct harness_replica *own = twins.own.pipe->replica;
    struct command response;
    assert_null(machine_peer_find(own->machine, slice_text("late")));
    assert_true(name_set(&twins.other.pipe->replica->group.name, slice_text("late")));
    harness_send(twins.own.pipe, REQUEST_RAFTMQ_TXN_CLOCK, 9, 0, slice_of(NULL, 0), "target",
                 own->group.name.text, "sender", "late", NULL);
    assert_true(harness_receive(twins.own.pipe, &response));
    assert_int_equal(response.code, 0);
    twins_advance(500);
    assert_non_null(machine_peer_find(own->machine, slice_text("late")));
}

static void a_group_that_joins_the_cluster_is_met_at_once(void **state)
{
    (void)state;
    twins.own.pipe->replica->route = late_in_cluster;
    assert_met_by_its_probe();
}

static void a_group_that_joins_a_route_is_met_at_once(void **state)
{
    (void)state;
    twins.own.pipe->replica->route = late_in_route;
    assert_met_by_its_probe();
}

static void a_group_that_failed_its_first_probe_is_met_at_once(void **state)
{
    (void)state;
    twins.own.pipe->replica->route = late_in_cluster;
    twins_advance(6000);
    assert_met_by_its_probe();
}

static void a_commit_outlives_its_topic(void **state)
{
    (void)state;
    decide_and_forget(&twins.other, "8");
    delete_topic(&twins.other);
    assert_int_equal(commit_by_check(), 0);
    assert_shown(DUPLICATE);
}

static void the_claimants_clock_hides_no_commit(void **state)
{
    (void)state;
    store_twins_with_clock_ahead(2 * HOUR_MS);
    decide_and_forget(&twins.other, "8");
    assert_int_equal(commit_by_check(), 0);
    assert_shown(DUPLICATE);
}

static void a_commit_outlives_retention(void **state)
{
    (void)state;
    decide_and_forget(&twins.other, "8");
    trim_log(&twins.other);
    assert_int_equal(commit_by_check(), 0);
    assert_shown(DUPLICATE);
}

static void a_lost_commit_leaves_the_claim_to_an_operator(void **state)
{
    (void)state;
    decide_and_forget(&twins.other, "8");
    trim_log(&twins.other);
    assert_int_equal(commit_by_check(), 0);
    assert_shown(EXPIRED);
    assert_shown("no longer knows");
    assert_int_not_equal(end_half(twins.own.pipe, &twins.own.half, "12", "P"), 0);
    assert_int_not_equal(settle("commit", false), 0);
    assert_int_equal(visible(&twins.own), 0);
    assert_int_equal(settle("commit", true), 0);
    assert_int_equal(visible(&twins.own), 1);
}

static void a_claim_without_its_topic_expires_and_resumes(void **state)
{
    (void)state;
    lose_the_topic_in_mid_claim();
    assert_shown(EXPIRED);
    assert_shown("its topic was deleted");
    struct command response;
    struct message message;
    harness_send(twins.own.pipe, 33, 6, 0, slice_of(NULL, 0), "offset", twins.own.half.position,
                 NULL);
    assert_true(harness_receive(twins.own.pipe, &response));
    harness_message(response.body, &message);
    assert_true(slice_equals_text(message.body, "pay 100"));
    make_half(twins.own.pipe, "CREATES THE TOPIC");
    twins_advance(3000);
    assert_int_equal(visible(&twins.own), 1);
}

static void a_claim_waits_for_its_queue(void **state)
{
    (void)state;
    lose_the_topic_in_mid_claim();
    put_topic(&twins.own, 2);
    twins_advance(3000);
    assert_shown(EXPIRED);
    assert_shown("\"queueMissing\":true");
    assert_int_not_equal(settle("commit", true), 0);
    harness_reopen(twins.own.pipe->replica);
    put_topic(&twins.own, 3);
    twins_advance(3000);
    assert_int_equal(visible(&twins.own), 1);
}

static void a_direct_commit_without_its_queue_expires(void **state)
{
    (void)state;
    delete_topic(&twins.own);
    put_topic(&twins.own, 2);
    assert_int_not_equal(end_half(twins.own.pipe, &twins.own.half, "8", "P"), 0);
    assert_shown(EXPIRED);
    put_topic(&twins.own, 3);
    assert_int_equal(settle("commit", false), 0);
    assert_int_equal(visible(&twins.own), 1);
}

static void a_delayed_commit_without_its_topic_keeps_its_message(void **state)
{
    (void)state;
    struct command response;
    struct message message;
    send_half(twins.own.pipe, "DELAYED", "DELAY\0019\002");
    twins.own.half = receive_half(twins.own.pipe);
    assert_int_equal(commit_by_check(), 0);
    assert_shown("its delay has begun");
    harness_reopen(twins.own.pipe->replica);
    delete_topic(&twins.own);
    harness_reopen(twins.own.pipe->replica);
    twins_advance(500);
    harness_send(twins.own.pipe, 11, 6, 0, slice_of(NULL, 0), "consumerGroup", "G", "topic",
                 "TRANS_CHECK_MAX_TIME_TOPIC", "queueId", "0", "queueOffset", "0", "maxMsgNums",
                 "1", "sysFlag", "4", "commitOffset", "0", "subscription", "*", NULL);
    assert_true(harness_receive(twins.own.pipe, &response));
    assert_int_equal(response.code, 0);
    harness_message(response.body, &message);
    assert_true(slice_equals_text(message.body, "pay 100"));
    assert_shown("TRANS_CHECK_MAX_TIME_TOPIC");
}

/* Lets the other group's log time advance, and returns the mark for a new half message. */
static uint64_t next_mark(int32_t queues)
{
    uint64_t clock_ms = 0;
    put_topic(&twins.other, queues);
    twins_advance(31000);
    assert_true(
        peer_clock_before(machine_peer_find(twins.own.pipe->replica->machine, slice_text("other")),
                          INT64_MAX, &clock_ms));
    return clock_ms;
}

static void a_commit_lost_long_before_the_mark_raises_no_doubt(void **state)
{
    (void)state;
    decide_and_forget(&twins.other, "8");
    trim_log(&twins.other);
    harness_raise_level(twins.own.harness);
    twins.other.harness->now_ms += 24 * HOUR_MS;
    (void)next_mark(5);
    twins.own.half = make_half(twins.own.pipe, "LATER");
    assert_int_equal(commit_by_check(), 1);
}

static void only_new_commits_cost_a_mark(void **state)
{
    (void)state;
    uint64_t first_ms = next_mark(5);
    assert_int_equal(end_half(twins.other.pipe, &twins.other.half, "8", "P"), 0);
    uint64_t second_ms = next_mark(6);
    assert_true(second_ms > first_ms);
    assert_int_equal(next_mark(7), second_ms);
}

/* All searches together take far longer than a request may. */
static void slow_searches_keep_their_progress(void **state)
{
    (void)state;
    enum { COUNT = 256 };
    static struct half halves[COUNT];
    halves[0] = twins.own.half;
    decide_and_forget(&twins.other, "8");
    for (int i = 1; i < COUNT; i++) {
        char key[16];
        snprintf(key, sizeof key, "K%d", i);
        halves[i] = make_half(twins.own.pipe, key);
    }
    twins.slow_store = true;
    for (int i = 0; i < COUNT; i++) {
        send_check_commit(&halves[i]);
    }
    twins_advance(3000);
    assert_in_range(visible(&twins.own), 1, COUNT - 2);
    for (int64_t before = 0; before < COUNT - 1; before = visible(&twins.own)) {
        twins_advance(10000);
        assert_true(visible(&twins.own) > before);
    }
    assert_int_equal(visible(&twins.own), COUNT - 1);
    assert_shown(DUPLICATE);
}

#define TEST(test) {#test, test, twins_setup, twins_teardown, NULL}
#define FROM_LEVEL_2(test) {#test " from level 2", test, twins_setup_level_2, twins_teardown, NULL}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_twin_committed_long_ago_is_found),
        FROM_LEVEL_2(a_twin_committed_long_ago_is_found),
        TEST(a_twin_rolled_back_long_ago_is_no_obstacle),
        FROM_LEVEL_2(a_twin_rolled_back_long_ago_is_no_obstacle),
        TEST(a_forgotten_twin_in_the_same_group_is_found),
        FROM_LEVEL_2(a_forgotten_twin_in_the_same_group_is_found),
        TEST(only_a_broker_without_claims_abstains),
        TEST(an_operators_commit_claims),
        TEST(a_silent_nameserver_names_no_peers),
        TEST(a_group_that_joins_the_cluster_is_met_at_once),
        TEST(a_group_that_joins_a_route_is_met_at_once),
        TEST(a_group_that_failed_its_first_probe_is_met_at_once),
        TEST(a_commit_outlives_its_topic),
        FROM_LEVEL_2(a_commit_outlives_its_topic),
        TEST(the_claimants_clock_hides_no_commit),
        TEST(a_commit_outlives_retention),
        FROM_LEVEL_2(a_lost_commit_leaves_the_claim_to_an_operator),
        FROM_LEVEL_2(a_commit_lost_long_before_the_mark_raises_no_doubt),
        TEST(a_claim_without_its_topic_expires_and_resumes),
        TEST(a_claim_waits_for_its_queue),
        TEST(a_direct_commit_without_its_queue_expires),
        TEST(a_delayed_commit_without_its_topic_keeps_its_message),
        TEST(only_new_commits_cost_a_mark),
        FROM_LEVEL_2(slow_searches_keep_their_progress),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
