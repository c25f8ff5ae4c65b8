/* A follower gets an unusable response to a batch that the leader has stored. */
#include "common/remoting/codes.h"
#include "common/remoting/response_status.h"
#include "tests/support/broker_expect.h"

static struct harness *harness;
static struct harness_replica *follower;
static struct harness_pipe *client;
static struct command withheld; /* The leader's response to the second send. */

static int store_and_withhold_response(void **state)
{
    (void)state;
    harness = harness_new(2);
    follower = &harness->replicas[1];
    harness_link(follower);
    harness_raise_level(harness);
    client = harness_connect(follower, 5000);
    send_message(client, 1, "T", "", slice_text("creates the topic"));
    harness_advance(harness, 1000);
    expect_answer(client, 1, RESPONSE_SUCCESS);

    send_message(client, 2, "T", "", slice_text("second"));
    harness_turn(harness);
    harness_exchange(harness);
    struct harness_pipe *link = follower->to_leader;
    follower->to_leader = NULL;
    harness_commit(harness);
    follower->to_leader = link;
    assert_true(harness_receive(follower->at_leader, &withheld));
    expect_silence(client);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    harness_disconnect(client);
    harness_free(harness);
    return 0;
}

static void deliver_and_assert_stored_once(struct command *response)
{
    broker_on_leader_command(&follower->broker, follower->broker.leader_connection, response);
    harness_advance(harness, 1000);
    assert_int_equal(machine_queue_find(follower->machine, slice_text("T"), 0)->offset_next, 2);
}

static void a_batch_of_unknown_outcome_is_repeated_and_stored_once(void **state)
{
    (void)state;
    struct command response;
    command_init_response(&response, &withheld, 0);
    response_set_status(&response, STATUS_UNKNOWN_OUTCOME, NO_BODY);
    deliver_and_assert_stored_once(&response);
    response = expect_answer(client, 2, RESPONSE_SUCCESS);
    assert_int_equal(expect_field(&response, "queueOffset"), 1);
    expect_silence(client);
}

static void incomplete_results_are_an_unknown_outcome(void **state)
{
    (void)state;
    withheld.body.size--;
    deliver_and_assert_stored_once(&withheld);
    expect_answer(client, 2, status_response_code(STATUS_UNKNOWN_OUTCOME));
    expect_silence(client);
}

#define TEST(test) cmocka_unit_test_setup_teardown(test, store_and_withhold_response, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_batch_of_unknown_outcome_is_repeated_and_stored_once),
        TEST(incomplete_results_are_an_unknown_outcome),
    };
    return cmocka_run_group_tests_name("forward_errors", tests, NULL, NULL);
}
