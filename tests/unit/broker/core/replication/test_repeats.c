/* A follower repeats its batches to the next leader, and a client its sends. */
#include "common/remoting/codes.h"
#include "common/remoting/response_status.h"
#include "common/remoting/send_header.h"
#include "tests/support/broker_expect.h"
#include "tests/support/broker_harness.h"
#include "tests/support/test.h"

static struct harness *harness;
static struct harness_replica *follower;
static struct harness_pipe *client;
static const char *properties;

static int setup_old(void **state)
{
    (void)state;
    properties = "";
    harness = harness_new(3);
    follower = &harness->replicas[1];
    harness_link(follower);
    client = harness_connect(follower, 5000);
    harness_send(client, REQUEST_UPDATE_AND_CREATE_TOPIC, 1, 0, (struct slice){}, "topic", "Orders",
                 "readQueueNums", "1", "writeQueueNums", "1", "perm", "6", NULL);
    harness_commit(harness);
    assert_true(harness_receive(client, &(struct command){}));
    return 0;
}

static int setup(void **state)
{
    int result = setup_old(state);
    harness_raise_level(harness);
    return result;
}

static int teardown(void **state)
{
    (void)state;
    harness_disconnect(client);
    harness_free(harness);
    return 0;
}

static void send_order(const struct serial *serial)
{
    struct command request;
    struct send_numbers numbers;
    char text[SERIAL_TEXT_SIZE];
    const struct send_header header = {.producer_group = slice_text("Shop"),
                                       .topic = slice_text("Orders"),
                                       .properties = slice_text(properties)};
    command_init_request(&request, REQUEST_SEND_MESSAGE_V2, 1);
    send_header_encode(&header, &numbers, &request);
    request.body = slice_text("order");
    if (serial != NULL) {
        command_set_serial(&request, serial, text);
    }
    broker_on_command(&follower->broker, client->channel, &request);
    broker_turn_end(&follower->broker);
}

static void expect(enum status status, int64_t offset)
{
    struct command response;
    int64_t told = -1;
    assert_true(harness_receive(client, &response));
    assert_int_equal(response_status(&response), status);
    assert_int_equal(command_i64(&response, "queueOffset", false, &told), STATUS_OK);
    assert_int_equal(told, offset);
}

static int64_t stored(void)
{
    return machine_queue_find(follower->machine, slice_text("Orders"), 0)->offset_next;
}

static void begin_next_term(void)
{
    for (size_t i = 0; i < harness->replica_count; i++) {
        struct replica_state state = harness->replicas[i].broker.state;
        state.term++;
        broker_on_state(&harness->replicas[i].broker, &state);
    }
}

/* The leader has logged it, and the follower will never take that leader's response. */
static void send_into_the_last_term(const struct serial *serial)
{
    send_order(serial);
    harness_exchange(harness);
    harness_turn(harness);
    begin_next_term();
}

static void batches_that_were_not_logged_are_stored_in_order(void **state)
{
    (void)state;
    send_order(NULL);
    harness_commit(harness);
    expect(STATUS_OK, 0);
    send_order(NULL);
    assert_true(harness_receive(follower->to_leader, &(struct command){})); // It is lost,
    send_order(NULL);                                                       // and this one late.
    begin_next_term();
    harness_commit(harness);
    expect(STATUS_OK, 1);
    harness_commit(harness); // A new leader gets one batch at first.
    expect(STATUS_OK, 2);
    assert_int_equal(stored(), 3);
}

static void batches_that_a_leader_rejected_are_stored_in_order(void **state)
{
    (void)state;
    struct command batches[2];
    struct command response;
    send_order(NULL);
    harness_commit(harness);
    expect(STATUS_OK, 0);
    for (int32_t i = 0; i < 2; i++) {
        send_message(client, 10 + i, "Orders", "", slice_text("order"));
        harness_turn(harness);
        assert_true(harness_receive(follower->to_leader, &batches[i]));
    }
    for (int32_t i = 0; i < 2; i++) {
        command_init_response(&response, &batches[i], 0);
        response_set_status(&response, STATUS_NOT_LEADER, NO_BODY);
        broker_on_leader_command(&follower->broker, follower->broker.leader_connection, &response);
    }
    harness_advance(harness, 2000);
    for (int32_t i = 0; i < 2; i++) {
        response = expect_answer(client, 10 + i, RESPONSE_SUCCESS);
        assert_int_equal(expect_field(&response, "queueOffset"), 1 + i);
    }
}

static void a_batch_that_was_logged_is_not_stored_again(void **state)
{
    (void)state;
    send_into_the_last_term(NULL);
    harness_commit(harness);
    expect(STATUS_OK, 0);
    assert_int_equal(stored(), 1);
}

static void a_client_and_its_follower_may_both_repeat(void **state)
{
    (void)state;
    send_into_the_last_term(&(struct serial){.sender = 7, .sequence = 1});
    send_order(&(struct serial){.sender = 7, .sequence = 1, .age_ms = 1});
    harness_commit(harness);
    expect(STATUS_OK, 0);
    harness_commit(harness);
    expect(STATUS_OK, 0);
    assert_int_equal(stored(), 1);
}

static void a_rejected_repeat_is_an_unknown_outcome(void **state)
{
    (void)state;
    send_into_the_last_term(NULL);
    harness_leader(harness)->broker.disk_full = true;
    harness_commit(harness);
    expect(STATUS_UNKNOWN_OUTCOME, -1);
    assert_int_equal(stored(), 1);
}

static void a_rejected_repeat_keeps_the_doubt_of_its_first_leader(void **state)
{
    (void)state;
    send_order(NULL);
    harness_exchange(harness);
    harness_turn(harness);
    struct broker *leader = &harness_leader(harness)->broker;
    struct harness_entry *entry = &harness->entries[harness->committed];
    broker_drop(leader, entry->proposal, STATUS_UNKNOWN_OUTCOME);
    entry->proposer = NULL;
    leader->disk_full = true;
    harness_commit(harness);
    harness_advance(harness, 1000);
    expect(STATUS_UNKNOWN_OUTCOME, -1);
    assert_int_equal(stored(), 1);
}

/* A leader gives no serials, so nobody would recognize a repeat of what it forwards when deposed.
 */
static void a_batch_without_serials_is_not_forwarded_again(void **state)
{
    (void)state;
    struct broker *broker = &follower->broker;
    struct replica_state deposed = broker->state;
    deposed.term++;
    broker->state.role = REPLICA_LEADER;
    send_message(client, 1, "Orders", "", slice_text("order"));
    broker_on_state(broker, &deposed);
    broker_turn_end(broker);
    struct command batch;
    assert_true(harness_receive(follower->to_leader, &batch));
    assert_int_equal(batch.code, REQUEST_RAFTMQ_PROPOSE);
    broker_on_leader_lost(broker, broker->leader_connection, STATUS_CONNECTION_LOST);
    expect(STATUS_UNKNOWN_OUTCOME, -1);
}

static void a_relayed_read_turns_to_the_next_leader(void **state)
{
    (void)state;
    harness_send(client, REQUEST_GET_MAX_OFFSET, 2, 0, (struct slice){}, "topic", "Orders",
                 "queueId", "0", NULL);
    assert_true(harness_receive(follower->to_leader, &(struct command){}));
    begin_next_term();
    (void)broker_on_leader_connected(&follower->broker);
    harness_advance(harness, 400);
    expect(STATUS_OK, -1);
}

static void a_repeat_passes_the_quota_that_its_first_attempt_filled(void **state)
{
    (void)state;
    harness_send(client, REQUEST_RAFTMQ_SET_QUOTA, 1, 0, (struct slice){}, "scope", "topic", "name",
                 "Orders", "limits", "delays=1", NULL);
    harness_commit(harness);
    expect(STATUS_OK, -1);
    properties = "DELAY\0019\002";
    for (uint32_t age_ms = 0; age_ms < 3; age_ms++) {
        send_order(&(struct serial){.sender = 7, .sequence = 1, .age_ms = age_ms});
        harness_commit(harness);
        expect(STATUS_OK, 0);
    }
}

#define TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(batches_that_were_not_logged_are_stored_in_order),
        TEST(batches_that_a_leader_rejected_are_stored_in_order),
        TEST(a_batch_that_was_logged_is_not_stored_again),
        TEST(a_client_and_its_follower_may_both_repeat),
        TEST(a_batch_without_serials_is_not_forwarded_again),
        TEST(a_relayed_read_turns_to_the_next_leader),
        TEST(a_repeat_passes_the_quota_that_its_first_attempt_filled),
        TEST(a_rejected_repeat_is_an_unknown_outcome),
        TEST(a_rejected_repeat_keeps_the_doubt_of_its_first_leader),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
