/* However many clients or long polls there are, one loop iteration handles only some of them. */
#include "tests/support/broker_expect.h"

#include "broker/core/consume/consume_service.h"
#include "common/remoting/codes.h"

#include <stdio.h>

/* A tick and the end of its loop iteration may take one batch each. */
enum { CROWD = 5000, STEP_MAX = 2048, POLL_MS = 15000 };

static struct harness *harness;
static struct harness_replica *leader;
static struct harness_pipe *client;
static struct harness_pipe *crowd[CROWD];

static void send_one(void)
{
    struct harness_pipe *producer = harness_connect(leader, 2);
    send_message(producer, 1, "T", "TAGS\001a\002", slice_text("m"));
    harness_commit(harness);
    harness_disconnect(producer);
}

static int open_scene(void **state)
{
    (void)state;
    harness = harness_new(2);
    leader = harness_leader(harness);
    client = harness_connect(leader, 1);
    send_one();
    return 0;
}

static int close_scene(void **state)
{
    (void)state;
    for (size_t i = 0; i < CROWD; i++) {
        if (crowd[i] != NULL) {
            harness_disconnect(crowd[i]);
            crowd[i] = NULL;
        }
    }
    harness_disconnect(client);
    harness_free(harness);
    return 0;
}

static size_t held(void)
{
    const struct consume_state *consume = leader->broker.consume;
    return wait_list_count(&consume->pulls.waits) + wait_list_count(&consume->pops.waits);
}

static void hold_pulls(void)
{
    for (size_t i = 0; i < CROWD; i++) {
        send_pull(client, 1, "1", "6", "*");
    }
    assert_int_equal(held(), CROWD);
}

static void pop(struct harness_pipe *pipe, const char *queue)
{
    harness_send(pipe, REQUEST_POP_MESSAGE, 1, 0, NO_BODY, "consumerGroup", "G", "topic", "T",
                 "queueId", queue, "maxMsgNums", "1", "invisibleTime", "60000", "pollTime", "15000",
                 "initMode", "0", NULL);
}

static void hold_pops(const char *queue)
{
    pop(client, "-1");
    harness_commit(harness);
    expect_answer(client, 1, RESPONSE_SUCCESS);
    for (size_t i = 0; i < CROWD; i++) {
        pop(client, queue);
    }
    assert_int_equal(held(), CROWD);
}

static void reconnect(void)
{
    harness_disconnect(client);
    client = harness_connect(leader, 1);
}

/* The count falls from CROWD to 0 in steps, and the replica asks for the iterations that it needs.
 */
static void expect_steps(struct harness_replica *replica, size_t (*count)(void))
{
    for (size_t before = CROWD, turns = 0; before > 0; turns++) {
        assert_in_range(turns, 0, 10);
        assert_in_range(before - count(), 0, STEP_MAX);
        before = count();
        replica->turns_wanted = 0;
        broker_turn_end(&replica->broker);
        assert_true(count() == 0 || replica->turns_wanted > 0);
    }
}

static void expect_to_expire_in_steps(void)
{
    harness->now_ms += POLL_MS;
    broker_tick(&leader->broker);
    expect_steps(leader, held);
}

static void pulls_expire(void **state)
{
    (void)state;
    hold_pulls();
    expect_to_expire_in_steps();
}

static void pops_expire(void **state)
{
    (void)state;
    hold_pops("-1");
    expect_to_expire_in_steps();
}

static void pulls_wake(void **state)
{
    (void)state;
    hold_pulls();
    send_one();
    expect_steps(leader, held);
}

static void a_scan_of_pops_reaches_the_last_one_although_others_leave(void **state)
{
    (void)state;
    hold_pops("1");
    crowd[0] = harness_connect(leader, 3);
    pop(crowd[0], "0");
    send_one();
    expect_silence(crowd[0]);
    reconnect();
    harness_commit(harness);
    harness_commit(harness);
    expect_answer(crowd[0], 1, RESPONSE_SUCCESS);
}

static void pops_end_with_the_leadership(void **state)
{
    (void)state;
    hold_pops("-1");
    broker_on_state(&leader->broker, &(struct replica_state){.role = REPLICA_FOLLOWER, .term = 2});
    expect_steps(leader, held);
}

static void pulls_of_a_congested_connection_are_abandoned(void **state)
{
    (void)state;
    hold_pulls();
    client->congested = true;
    send_one();
    harness_commit(harness);
    reconnect();
    expect_steps(leader, held);
}

static void a_pop_without_a_connection_takes_no_message(void **state)
{
    (void)state;
    hold_pops("-1");
    reconnect();
    send_one();
    pop(client, "-1");
    harness_commit(harness);
    expect_answer(client, 1, RESPONSE_SUCCESS);
}

static void a_broker_closes_before_all_are_abandoned(void **state)
{
    (void)state;
    hold_pulls();
}

static void connect_crowd(struct harness_replica *replica)
{
    for (uint32_t i = 0; i < CROWD; i++) {
        char body[128];
        snprintf(body, sizeof body,
                 "{\"clientID\":\"c%u\",\"producerDataSet\":[{\"groupName\":\"P\"}]}", i);
        crowd[i] = harness_connect(replica, 10 + i);
        harness_send(crowd[i], REQUEST_HEART_BEAT, 1, 0, slice_text(body), NULL);
    }
    assert_int_equal(replica->broker.channels.membership_count, CROWD);
}

static size_t unannounced(void)
{
    harness_exchange(harness);
    return CROWD - leader->broker.channels.membership_count;
}

static void a_follower_announces_its_clients(void **state)
{
    (void)state;
    struct harness_replica *follower = &harness->replicas[1];
    connect_crowd(follower);
    harness_advance(harness, 2 * follower->settings.hold_ms);
    harness_link(follower);
    expect_steps(follower, unannounced);
}

static void memberships_expire_while_connections_close(void **state)
{
    (void)state;
    const size_t *members = &leader->broker.channels.membership_count;
    connect_crowd(leader);
    harness->now_ms += leader->settings.channel_expiry_ms + 1;
    while (*members > 0) {
        harness_disconnect(crowd[CROWD - *members]); // The walk is about to visit it.
        crowd[CROWD - *members - 1] = NULL;
        size_t before = *members;
        broker_tick(&leader->broker);
        assert_in_range(before - *members, 1, STEP_MAX);
    }
}

#define SCENE_TEST(name) cmocka_unit_test_setup_teardown(name, open_scene, close_scene)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENE_TEST(pulls_expire),
        SCENE_TEST(pops_expire),
        SCENE_TEST(pulls_wake),
        SCENE_TEST(a_scan_of_pops_reaches_the_last_one_although_others_leave),
        SCENE_TEST(pops_end_with_the_leadership),
        SCENE_TEST(pulls_of_a_congested_connection_are_abandoned),
        SCENE_TEST(a_pop_without_a_connection_takes_no_message),
        SCENE_TEST(a_broker_closes_before_all_are_abandoned),
        SCENE_TEST(a_follower_announces_its_clients),
        SCENE_TEST(memberships_expire_while_connections_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
