/* Pulls that wait for a message: what wakes them, and how much is read for them at a time. */
#include "tests/support/test.h"

#include "broker/core/consume/consume_service.h"
#include "common/remoting/extension.h"
#include "tests/support/broker_expect.h"

static void a_parked_pull_is_woken_only_by_what_it_wants(void **state)
{
    (void)state;
    struct harness *harness = harness_new(1);
    struct harness_pipe *pipe = harness_connect(harness_leader(harness), 5000);
    struct harness_pipe *producer = harness_connect(harness_leader(harness), 5001);
    struct command response;
    send_message(producer, 1, "T", "", slice_text("m"));
    harness_commit(harness);
    send_pull(pipe, 2, "1", "6", "b");
    assert_false(harness_receive(pipe, &response));
    send_message(producer, 3, "T", "TAGS\001z\002", slice_text("not wanted"));
    harness_commit(harness);
    assert_false(harness_receive(pipe, &response));
    send_message(producer, 4, "T", "TAGS\001b\002", slice_text("wanted"));
    harness_commit(harness);
    assert_true(harness_receive(pipe, &response));
    assert_int_equal(response.code, 0);
    assert_int_equal(expect_field(&response, "nextBeginOffset"), 3);
    // Nothing comes: 19 at the end of its time, or 20 if the filter has moved on.
    send_pull(pipe, 5, "3", "6", "b");
    harness_advance(harness, 14000);
    assert_false(harness_receive(pipe, &response));
    harness_advance(harness, 2000);
    expect_answer(pipe, 5, 19);
    send_pull(pipe, 6, "3", "6", "b");
    send_message(producer, 7, "T", "TAGS\001z\002", slice_text("not wanted"));
    harness_advance(harness, 16000);
    assert_true(harness_receive(pipe, &response));
    assert_int_equal(response.code, 20);
    assert_int_equal(expect_field(&response, "nextBeginOffset"), 4);
    // A connection that goes takes its parked pulls with it.
    send_pull(pipe, 8, "4", "6", "*");
    harness_disconnect(pipe);
    assert_int_equal(wait_list_count(&harness_leader(harness)->broker.consume->pulls.waits), 0);
    harness_disconnect(producer);
    harness_free(harness);
}

/* A consumer that comes from a replica that knows more waits here like any other: told at once that
 * there is nothing, it would ask again at once. */
static void a_follower_parks_a_pull_beyond_its_end(void **state)
{
    (void)state;
    struct harness *harness = harness_new(3);
    struct harness_pipe *producer = harness_connect(harness_leader(harness), 5001);
    struct harness_pipe *pipe = harness_connect(&harness->replicas[1], 5000);
    struct command response;
    send_message(producer, 1, "T", "", slice_text("m"));
    harness_commit(harness);
    send_pull(pipe, 2, "2", "6", "*");
    assert_false(harness_receive(pipe, &response));
    send_message(producer, 3, "T", "", slice_text("still before it"));
    harness_commit(harness);
    assert_false(harness_receive(pipe, &response));
    send_message(producer, 4, "T", "", slice_text("wanted"));
    harness_commit(harness);
    assert_true(harness_receive(pipe, &response));
    assert_int_equal(response.code, 0);
    assert_int_equal(expect_field(&response, "nextBeginOffset"), 3);
    send_pull(pipe, 5, "9", "6", "*");
    harness_advance(harness, 16000);
    assert_true(harness_receive(pipe, &response));
    assert_int_equal(response.code, 19);
    assert_int_equal(expect_field(&response, "nextBeginOffset"), 9);
    harness_disconnect(pipe);
    harness_disconnect(producer);
    harness_free(harness);
}

static void nothing_is_read_for_a_connection_that_takes_nothing(void **state)
{
    (void)state;
    struct harness *harness = harness_new(1);
    struct harness_pipe *stuck = harness_connect(harness_leader(harness), 5000);
    struct harness_pipe *other = harness_connect(harness_leader(harness), 5001);
    struct command response;
    send_message(other, 1, "T", "", slice_text("m"));
    harness_commit(harness);
    expect_answer(other, 1, 0);
    send_pull(stuck, 2, "1", "6", "*");
    send_pull(other, 3, "1", "6", "*");
    send_pull(stuck, 4, "1", "6", "*");
    stuck->congested = true;
    send_message(stuck, 5, "T", "", slice_text("wanted"));
    harness_commit(harness);
    expect_answer(stuck, 5, 0);
    expect_answer(other, 3, 0);
    harness_advance(harness, 1000);
    assert_false(harness_receive(stuck, &response));
    assert_int_equal(wait_list_count(&harness_leader(harness)->broker.consume->pulls.waits), 2);
    stuck->congested = false; // Nothing else comes.
    harness_turn(harness);
    expect_answer(stuck, 2, 0);
    expect_answer(stuck, 4, 0);
    assert_int_equal(wait_list_count(&harness_leader(harness)->broker.consume->pulls.waits), 0);
    // Its time ends all the same, and it asks for the message once more.
    send_pull(stuck, 6, "2", "6", "*");
    send_pull(other, 7, "2", "6", "*");
    stuck->congested = true;
    send_message(stuck, 8, "T", "", slice_text("wanted"));
    harness_commit(harness);
    expect_answer(stuck, 8, 0);
    expect_answer(other, 7, 0);
    harness_advance(harness, 16000);
    assert_true(harness_receive(stuck, &response));
    assert_int_equal(response.opaque, 6);
    assert_int_equal(response.code, 19);
    assert_int_equal(expect_field(&response, "nextBeginOffset"), 2);
    assert_int_equal(expect_field(&response, "maxOffset"), 3);
    send_pull(stuck, 9, "3", "6", "*");
    send_message(other, 10, "T", "", slice_text("wanted"));
    harness_commit(harness);
    assert_false(harness_receive(stuck, &response));
    harness_disconnect(stuck);
    assert_int_equal(wait_list_count(&harness_leader(harness)->broker.consume->pulls.waits), 0);
    harness_turn(harness);
    harness_disconnect(other);
    harness_free(harness);
}

/* A pull of a client behind a follower, as it arrives at the leader. */
static void pull_behind(struct harness_pipe *link, const char *client, const char *offset)
{
    harness_send(link, 11, 50, 0, NO_BODY, "consumerGroup", "G", "topic", "T", "queueId", "0",
                 "queueOffset", offset, "maxMsgNums", "32", "sysFlag", "6", "commitOffset", "0",
                 "suspendTimeoutMillis", "15000", "subscription", "*", "subVersion", "0",
                 "expressionType", "TAG", FIELD_FORWARD_CHANNEL, client, NULL);
}

static void those_behind_a_connection_that_takes_nothing_wait_as_well(void **state)
{
    (void)state;
    struct harness *harness = harness_new(3);
    const struct broker *broker = &harness_leader(harness)->broker;
    struct harness_pipe *producer = harness_connect(harness_leader(harness), 5001);
    harness_link(&harness->replicas[1]);
    struct harness_pipe *link = harness->replicas[1].at_leader;
    send_message(producer, 1, "T", "", slice_text("m"));
    harness_commit(harness);
    expect_answer(producer, 1, 0);
    pull_behind(link, "7", "1");
    pull_behind(link, "8", "1");
    pull_behind(link, "9", "1");
    assert_int_equal(wait_list_count(&broker->consume->pulls.waits), 3);
    link->congested = true;
    uint64_t read = broker->counters.bytes_read;
    send_message(producer, 2, "T", "", slice_text("wanted"));
    harness_commit(harness);
    expect_answer(producer, 2, 0);
    assert_int_equal(wait_list_count(&broker->consume->pulls.waits), 3);
    assert_true(broker->counters.bytes_read == read);
    harness_send(link, REQUEST_RAFTMQ_CHANNEL_CLOSED, 51, COMMAND_FLAG_ONEWAY, NO_BODY,
                 FIELD_FORWARD_CHANNEL, "8", NULL);
    assert_int_equal(wait_list_count(&broker->consume->pulls.waits), 2);
    link->congested = false;
    harness_turn(harness);
    assert_int_equal(wait_list_count(&broker->consume->pulls.waits), 0);
    assert_true(broker->counters.bytes_read > read);
    // The connection may go with those that it left.
    pull_behind(link, "7", "2");
    link->congested = true;
    send_message(producer, 3, "T", "", slice_text("wanted"));
    harness_commit(harness);
    assert_int_equal(wait_list_count(&broker->consume->pulls.waits), 1);
    harness_disconnect(producer);
    harness_free(harness);
}

/* Take what has come for pulls with opaques from `first` on; the next one. */
static int32_t take_answers(struct harness_pipe *pipe, int32_t first)
{
    struct command response;
    while (harness_receive(pipe, &response)) {
        assert_int_equal(response.code, 0);
        assert_int_equal(response.opaque, first);
        first++;
    }
    return first;
}

static void one_turn_reads_so_much_for_pulls_that_waited(void **state)
{
    (void)state;
    enum { PULLS = 40, BODY_SIZE = 512 * 1024, A_TURN = 4 * 1024 * 1024 / BODY_SIZE };
    struct harness *harness = harness_new(1);
    struct harness_pipe *pipe = harness_connect(harness_leader(harness), 5000);
    struct harness_pipe *other = harness_connect(harness_leader(harness), 5001);
    char *body = mem_zalloc(BODY_SIZE + 1);
    memset(body, 'x', BODY_SIZE);
    send_message(other, 1, "T", "", slice_text("m"));
    harness_commit(harness);
    for (int32_t i = 0; i < PULLS; i++) {
        send_pull(pipe, i, "1", "6", "*");
    }
    send_message(other, 2, "T", "", slice_text(body));
    harness_commit(harness);
    int32_t answered = take_answers(pipe, 0);
    assert_int_equal(answered, A_TURN);
    // The others wait, in the same order, with no need of another message.
    harness_turn(harness);
    answered = take_answers(pipe, answered);
    assert_int_equal(answered, 2 * A_TURN);
    // One that comes meanwhile does not turn it round.
    send_message(other, 3, "T", "", slice_text("m"));
    for (int turns = 0; turns < 3; turns++) {
        harness_commit(harness);
    }
    assert_int_equal(take_answers(pipe, answered), PULLS);
    assert_int_equal(wait_list_count(&harness_leader(harness)->broker.consume->pulls.waits), 0);
    free(body);
    harness_disconnect(pipe);
    harness_disconnect(other);
    harness_free(harness);
}

static void what_was_left_for_a_connection_is_read_in_parts(void **state)
{
    (void)state;
    enum { PULLS = 20, BODY_SIZE = 512 * 1024, A_TURN = 4 * 1024 * 1024 / BODY_SIZE };
    struct harness *harness = harness_new(1);
    struct harness_pipe *pipe = harness_connect(harness_leader(harness), 5000);
    struct harness_pipe *other = harness_connect(harness_leader(harness), 5001);
    char *body = mem_zalloc(BODY_SIZE + 1);
    memset(body, 'x', BODY_SIZE);
    send_message(other, 1, "T", "", slice_text("m"));
    harness_commit(harness);
    for (int32_t i = 0; i < PULLS; i++) {
        send_pull(pipe, i, "1", "6", "*");
    }
    pipe->congested = true;
    send_message(other, 2, "T", "", slice_text(body));
    harness_commit(harness);
    assert_int_equal(take_answers(pipe, 0), 0);
    pipe->congested = false;
    unsigned wanted = harness_leader(harness)->turns_wanted;
    harness_turn(harness);
    assert_int_equal(take_answers(pipe, 0), A_TURN);
    assert_int_equal(harness_leader(harness)->turns_wanted, wanted + 1);
    harness_turn(harness);
    assert_int_equal(take_answers(pipe, A_TURN), 2 * A_TURN);
    harness_turn(harness);
    assert_int_equal(take_answers(pipe, 2 * A_TURN), PULLS);
    assert_int_equal(harness_leader(harness)->turns_wanted, wanted + 2);
    free(body);
    harness_disconnect(pipe);
    harness_disconnect(other);
    harness_free(harness);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_parked_pull_is_woken_only_by_what_it_wants),
        cmocka_unit_test(a_follower_parks_a_pull_beyond_its_end),
        cmocka_unit_test(nothing_is_read_for_a_connection_that_takes_nothing),
        cmocka_unit_test(those_behind_a_connection_that_takes_nothing_wait_as_well),
        cmocka_unit_test(one_turn_reads_so_much_for_pulls_that_waited),
        cmocka_unit_test(what_was_left_for_a_connection_is_read_in_parts),
    };
    return cmocka_run_group_tests_name("parked_pulls", tests, NULL, NULL);
}
