/* A drained replica behind a load balancer moves its clients without failing a send. */
#include "tests/support/broker_expect.h"

#include "common/remoting/codes.h"
#include "common/remoting/extension.h"

enum { JAVA_4_9_8 = 409, JAVA_5_3_1 = 475, JAVA_5_3_3 = 479, JAVA_5_5_0 = 513 };

struct scene {
    struct harness *harness;
    struct harness_replica *follower;
    struct harness_pipe *admin;
    struct harness_pipe *client;
};

static int set_up(void **state)
{
    struct scene *scene = *state = mem_zalloc(sizeof *scene);
    scene->harness = harness_new(3);
    scene->follower = &scene->harness->replicas[1];
    scene->follower->group.stable_host.port = 10911;
    harness_link(scene->follower);
    struct harness_pipe *first = harness_connect(harness_leader(scene->harness), 1);
    send_message(first, 1, "T", "", slice_text("first"));
    harness_advance(scene->harness, 100);
    expect_answer(first, 1, 0);
    harness_disconnect(first);
    scene->admin = harness_connect(scene->follower, 2);
    scene->client = harness_connect(scene->follower, 3);
    return 0;
}

static int tear_down(void **state)
{
    struct scene *scene = *state;
    harness_disconnect(scene->admin);
    harness_disconnect(scene->client);
    harness_free(scene->harness);
    free(scene);
    return 0;
}

static void drain(struct scene *scene, const char *on, uint64_t then_ms)
{
    harness_send(scene->admin, REQUEST_RAFTMQ_DRAIN, 1, 0, NO_BODY, "on", on, NULL);
    expect_answer(scene->admin, 1, 0);
    harness_advance(scene->harness, then_ms + BROKER_TICK_MS * 2ULL);
}

static void begin_send(struct harness_pipe *pipe, int32_t opaque)
{
    send_message(pipe, opaque, "T", "", slice_text("body"));
}

static void expect_stored(struct scene *scene, struct harness_pipe *pipe, int32_t opaque)
{
    begin_send(pipe, opaque);
    harness_advance(scene->harness, HANDOVER_HOLD_MS + BROKER_TICK_MS);
    expect_answer(pipe, opaque, 0);
}

static void a_client_that_knows_go_away_gets_it_once(void **state)
{
    struct scene *scene = *state;
    drain(scene, "true", 0);
    expect_stored(scene, scene->client, 1); // The load balancer may not know of the drain yet.
    harness_advance(scene->harness, HANDOVER_DELAY_MS);
    begin_send(scene->client, 2);
    expect_answer(scene->client, 2, RESPONSE_GO_AWAY);
    expect_stored(scene, scene->client, 3);
    harness_advance(scene->harness, 10000);
    expect_silence(scene->client);
    assert_false(scene->client->closed);
    expect_stored(scene, scene->client, 4); // It did not know GO_AWAY after all.
    assert_true(scene->client->closed);
}

static void a_client_that_comes_back_is_served_and_told_later(void **state)
{
    struct scene *scene = *state;
    drain(scene, "true", HANDOVER_DELAY_MS);
    struct harness_pipe *again = harness_connect(scene->follower, 4);
    struct harness_pipe *old = harness_connect(scene->follower, 5);
    old->version = JAVA_4_9_8;
    harness_advance(scene->harness, HANDOVER_DELAY_MS);
    expect_stored(scene, again, 1);
    harness_advance(scene->harness, HANDOVER_DELAY_MS * 2ULL);
    begin_send(again, 2);
    expect_answer(again, 2, RESPONSE_GO_AWAY);
    expect_stored(scene, old, 1);
    assert_false(old->closed);
    harness_disconnect(again);
    harness_disconnect(old);
}

static void an_older_client_is_closed_with_its_last_response(void **state)
{
    struct scene *scene = *state;
    scene->client->version = JAVA_5_3_1;
    drain(scene, "true", HANDOVER_DELAY_MS);
    begin_send(scene->client, 1);
    begin_send(scene->client, 2);
    harness_advance(scene->harness, BROKER_TICK_MS);
    assert_true(scene->client->written.size > 0 && scene->client->flushes == 0);
    assert_false(scene->client->closed);
    harness_advance(scene->harness, HANDOVER_HOLD_MS);
    expect_answer(scene->client, 1, 0);
    expect_answer(scene->client, 2, 0);
    assert_true(scene->client->closed);
    assert_false(scene->admin->closed);
}

static void a_withheld_error_does_not_hold_up_the_close(void **state)
{
    struct scene *scene = *state;
    scene->client->from_go = true;
    drain(scene, "true", HANDOVER_DELAY_MS);
    harness_send(scene->client, REQUEST_CONSUMER_SEND_MSG_BACK, 1, 0, NO_BODY, NULL);
    expect_stored(scene, scene->client, 2);
    assert_true(scene->client->closed);
}

static void no_pull_is_left_without_a_response(void **state)
{
    struct scene *scene = *state;
    scene->client->version = JAVA_4_9_8;
    send_pull(scene->client, 1, "1", "6", "*");
    drain(scene, "true", HANDOVER_DELAY_MS);
    send_pull(scene->client, 2, "1", "6", "*");
    harness_advance(scene->harness, 1000);
    assert_false(scene->client->closed);
    assert_true(scene->client->flushes > 0);
    harness_advance(scene->harness, 12000);
    expect_answer(scene->client, 1, RESPONSE_PULL_NOT_FOUND);
    send_pull(scene->client, 3, "1", "6", "*");
    harness_advance(scene->harness, HANDOVER_HOLD_MS + BROKER_TICK_MS);
    expect_answer(scene->client, 2, RESPONSE_SERVICE_NOT_AVAILABLE);
    expect_answer(scene->client, 3, RESPONSE_SERVICE_NOT_AVAILABLE);
    assert_true(scene->client->closed);
}

static void a_pull_gets_go_away_unless_it_may_be_from_libraftmq(void **state)
{
    struct scene *scene = *state;
    struct harness_pipe *java = harness_connect(scene->follower, 4);
    java->version = JAVA_5_5_0;
    scene->client->version = JAVA_5_3_3;
    drain(scene, "true", HANDOVER_DELAY_MS);
    send_pull(java, 1, "0", "4", "*");
    expect_answer(java, 1, RESPONSE_GO_AWAY);
    send_pull(scene->client, 1, "0", "4", "*");
    harness_advance(scene->harness, HANDOVER_HOLD_MS + BROKER_TICK_MS);
    expect_answer(scene->client, 1, 0);
    assert_true(scene->client->closed);
    harness_disconnect(java);
}

static void an_external_address_leaves_time_for_the_route(void **state)
{
    struct scene *scene = *state;
    scene->follower->group.stable_host.port = 0;
    scene->follower->group.external_host.port = 10911;
    scene->client->version = JAVA_4_9_8;
    drain(scene, "true", 30000);
    expect_stored(scene, scene->client, 1);
    assert_false(scene->client->closed);
    harness_advance(scene->harness, HANDOVER_EXTERNAL_DELAY_MS - 30000);
    expect_stored(scene, scene->client, 2);
    assert_true(scene->client->closed);
}

static void clients_stay_if_a_new_connection_would_not_help(void **state)
{
    struct scene *scene = *state;
    drain(scene, "true", HANDOVER_DELAY_MS);
    drain(scene, "false", 0);
    expect_stored(scene, scene->client, 1);

    scene->follower->group.stable_host.port = 0;
    drain(scene, "true", HANDOVER_EXTERNAL_DELAY_MS);
    expect_stored(scene, scene->client, 2);
    assert_false(scene->client->closed);

    struct harness_replica *leader = harness_leader(scene->harness);
    struct harness_pipe *pipe = harness_connect(leader, 4);
    leader->group.stable_host.port = 10911;
    leader->transfer_status = STATUS_TIMED_OUT;
    leader->broker.draining = true;
    harness_advance(scene->harness, HANDOVER_DELAY_MS * 2ULL);
    expect_stored(scene, pipe, 1);
    assert_false(pipe->closed);
    harness_disconnect(pipe);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_client_that_knows_go_away_gets_it_once),
        TEST(a_client_that_comes_back_is_served_and_told_later),
        TEST(an_older_client_is_closed_with_its_last_response),
        TEST(a_withheld_error_does_not_hold_up_the_close),
        TEST(no_pull_is_left_without_a_response),
        TEST(a_pull_gets_go_away_unless_it_may_be_from_libraftmq),
        TEST(an_external_address_leaves_time_for_the_route),
        TEST(clients_stay_if_a_new_connection_would_not_help),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
