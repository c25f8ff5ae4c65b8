/* Who is told that the members of a consumer group have changed, and how often. */
#include "broker/core/channel/consumer_notices.h"
#include "broker/core/channel/consumer_nudges.h"
#include "tests/support/broker_expect.h"

#include <stdio.h>

enum { NOTICE = 40, HEARTBEAT = 34, UNREGISTER = 35, MEMBERS = 50 };

struct stage {
    struct harness *harness;
    struct harness_replica *leader;
    struct harness_replica *follower;
    struct harness_pipe *members[MEMBERS]; /* Their connections to the leader. */
};

static struct stage stage;

static int stage_open(void **state)
{
    (void)state;
    stage.harness = harness_new(2);
    stage.leader = harness_leader(stage.harness);
    stage.follower = &stage.harness->replicas[1];
    harness_link(stage.follower);
    for (uint32_t i = 0; i < MEMBERS; i++) {
        stage.members[i] = harness_connect(stage.leader, 5000 + i);
    }
    return 0;
}

static int stage_close(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < MEMBERS; i++) {
        if (stage.members[i] != NULL) {
            harness_disconnect(stage.members[i]);
        }
    }
    harness_free(stage.harness);
    return 0;
}

static void beat(struct harness_pipe *pipe, uint32_t member, const char *topic)
{
    char body[512];
    snprintf(body, sizeof body,
             "{\"clientID\":\"c%u\",\"consumerDataSet\":[{\"consumeFromWhere\":"
             "\"CONSUME_FROM_FIRST_OFFSET\",\"consumeType\":\"CONSUME_PASSIVELY\",\"groupName\":"
             "\"G\",\"messageModel\":\"CLUSTERING\",\"subscriptionDataSet\":[{\"topic\":\"%s\","
             "\"subString\":\"*\",\"subVersion\":1,\"expressionType\":\"TAG\"}],\"unitMode\":false}"
             "],\"producerDataSet\":[]}",
             member, topic);
    harness_send(pipe, HEARTBEAT, 1, 0, slice_text(body), NULL);
}

static void all_join(void)
{
    for (uint32_t i = 0; i < MEMBERS; i++) {
        beat(stage.members[i], i, "T");
    }
}

static int notices(struct harness_pipe *pipe)
{
    struct command command;
    int count = 0;
    while (harness_receive(pipe, &command)) {
        count += !command_is_response(&command) && command.code == NOTICE;
    }
    return count;
}

/* All members there have been told as often. */
static void expect_notices(int expected)
{
    for (uint32_t i = 0; i < MEMBERS; i++) {
        if (stage.members[i] != NULL) {
            assert_int_equal(notices(stage.members[i]), expected);
        }
    }
}

static void who_comes_together_is_told_once(void **state)
{
    (void)state;
    all_join();
    harness_commit(stage.harness);
    expect_notices(1);
    all_join(); // The next heartbeats bring nothing new.
    harness_advance(stage.harness, 1000);
    expect_notices(0);
}

static void who_comes_one_after_the_other_is_told_now_and_then(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < MEMBERS; i++) {
        beat(stage.members[i], i, "T");
        harness_commit(stage.harness);
    }
    assert_int_equal(notices(stage.members[0]), 1); // Of itself.
    harness_advance(stage.harness, 2 * NOTICE_PAUSE_MS);
    expect_notices(1);
}

/* Each client is connected to all replicas, and the leader hears of it from each. */
static void a_follower_that_comes_or_goes_changes_nothing(void **state)
{
    (void)state;
    struct harness_pipe *behind[MEMBERS];
    all_join();
    harness_commit(stage.harness);
    expect_notices(1);
    for (uint32_t i = 0; i < MEMBERS; i++) {
        behind[i] = harness_connect(stage.follower, 6000 + i);
        beat(behind[i], i, "T");
    }
    harness_advance(stage.harness, 1000);
    const struct client_group *group =
        channels_group(&stage.leader->broker.channels, MEMBER_CONSUMER, slice_text("G"));
    assert_int_equal(group->member_count, 2 * MEMBERS);
    expect_notices(0);
    harness_disconnect(stage.follower->at_leader);
    harness_pipe_free(stage.follower->to_leader);
    stage.follower->at_leader = stage.follower->to_leader = NULL;
    harness_advance(stage.harness, 1000);
    assert_int_equal(group->member_count, MEMBERS);
    expect_notices(0);
    for (uint32_t i = 0; i < MEMBERS; i++) {
        harness_disconnect(behind[i]);
    }
}

static void who_stays_is_told_of_who_goes(void **state)
{
    (void)state;
    all_join();
    harness_commit(stage.harness);
    expect_notices(1);
    harness_disconnect(stage.members[0]);
    stage.members[0] = NULL;
    harness_send(stage.members[1], UNREGISTER, 2, 0, NO_BODY, "clientID", "c1", "consumerGroup",
                 "G", NULL);
    harness_advance(stage.harness, 1000);
    assert_int_equal(notices(stage.members[1]), 0);
    assert_int_equal(notices(stage.members[2]), 1);
    assert_int_equal(notices(stage.members[MEMBERS - 1]), 1);
}

static void whose_connection_is_full_is_told_later(void **state)
{
    (void)state;
    stage.members[3]->congested = true;
    all_join();
    harness_advance(stage.harness, 1000);
    assert_int_equal(notices(stage.members[2]), 1);
    assert_int_equal(notices(stage.members[3]), 0);
    stage.members[3]->congested = false;
    harness_advance(stage.harness, 2 * NOTICE_PAUSE_MS);
    assert_int_equal(notices(stage.members[2]), 0);
    assert_int_equal(notices(stage.members[3]), 1);
}

static void another_subscription_is_news_from_old_members(void **state)
{
    (void)state;
    all_join();
    harness_commit(stage.harness);
    expect_notices(1);
    beat(stage.members[7], 7, "Other");
    harness_advance(stage.harness, 1000);
    expect_notices(1);
}

static void a_group_that_is_gone_has_nobody_to_tell(void **state)
{
    (void)state;
    beat(stage.members[0], 0, "T");
    harness_disconnect(stage.members[0]); // In the same turn.
    stage.members[0] = NULL;
    harness_advance(stage.harness, 1000);
    expect_notices(0);
}

static void a_new_leader_behind_a_stable_address_nudges_for_a_while(void **state)
{
    (void)state;
    stage.leader->group.stable_host.port = 7000;
    struct harness_pipe *behind = harness_connect(stage.follower, 6000);
    beat(behind, 0, "T");
    harness_exchange(stage.harness);
    harness_advance(stage.harness, NUDGE_SPAN_MS);
    harness_exchange(stage.harness);
    assert_in_range(notices(behind), 20, NUDGE_SPAN_MS / NUDGE_PERIOD_MS + 1);
    harness_advance(stage.harness, NUDGE_SPAN_MS);
    harness_exchange(stage.harness);
    assert_int_equal(notices(behind), 0);
    harness_disconnect(behind);
}

static void a_follower_that_gets_a_floating_address_nudges_after_the_tickles(void **state)
{
    (void)state;
    enum { TICKLES_MS = 1000 };
    struct harness_pipe *own = harness_connect(stage.follower, 6000);
    beat(own, 0, "T");
    harness_exchange(stage.harness);
    harness_advance(stage.harness, NUDGE_SPAN_MS);
    (void)notices(own);
    consumer_nudges_begin(&stage.follower->broker, TICKLES_MS);
    harness_advance(stage.harness, TICKLES_MS - BROKER_TICK_MS);
    assert_int_equal(notices(own), 0);
    harness_advance(stage.harness, NUDGE_SPAN_MS);
    assert_in_range(notices(own), 20, NUDGE_SPAN_MS / NUDGE_PERIOD_MS + 2);
    harness_advance(stage.harness, NUDGE_SPAN_MS);
    assert_int_equal(notices(own), 0);
    harness_disconnect(own);
}

int main(void)
{
#define STAGED(test) cmocka_unit_test_setup_teardown(test, stage_open, stage_close)
    const struct CMUnitTest tests[] = {
        STAGED(who_comes_together_is_told_once),
        STAGED(who_comes_one_after_the_other_is_told_now_and_then),
        STAGED(a_follower_that_comes_or_goes_changes_nothing),
        STAGED(who_stays_is_told_of_who_goes),
        STAGED(whose_connection_is_full_is_told_later),
        STAGED(another_subscription_is_news_from_old_members),
        STAGED(a_group_that_is_gone_has_nobody_to_tell),
        STAGED(a_new_leader_behind_a_stable_address_nudges_for_a_while),
        STAGED(a_follower_that_gets_a_floating_address_nudges_after_the_tickles),
    };
    return cmocka_run_group_tests_name("consumer_notices", tests, NULL, NULL);
}
