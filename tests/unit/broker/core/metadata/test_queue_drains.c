/* Reducing a topic's queues strands nothing, and the route follows by itself. */
#include "tests/support/test.h"

#include "broker/core/metadata/topic_tables.h"
#include "common/remoting/codes.h"
#include "common/remoting/extension.h"
#include "tests/support/broker_expect.h"
#include "tests/support/halves.h"

static struct harness *harness;
static struct harness_pipe *client;

static int32_t ask_queues(const char *read, const char *write, const char *field)
{
    struct command response;
    harness_send(client, 17, 1, 0, NO_BODY, "topic", "T", "readQueueNums", read, "writeQueueNums",
                 write, field, "true", NULL);
    harness_commit(harness);
    assert_true(harness_receive(client, &response));
    return response.code;
}

static void set_queues(const char *read, const char *write)
{
    assert_int_equal(ask_queues(read, write, NULL), 0);
}

static int open_harness(void **state)
{
    harness = harness_new(2);
    harness_link(&harness->replicas[1]);
    if (*state != NULL) {
        harness_raise_level(harness);
    }
    client = harness_connect(harness_leader(harness), 5000);
    set_queues("4", "4");
    return 0;
}

static int close_harness(void **state)
{
    (void)state;
    harness_disconnect(client);
    harness_free(harness);
    return 0;
}

static struct command send_to(const char *queue_id, const char *properties, int32_t code)
{
    harness_send(client, 310, 2, 0, slice_text("m"), "a", "P", "b", "T", "c", "TBW102", "d", "4",
                 "e", queue_id, "f", "0", "g", "1700000000001", "h", "7", "i", properties, "j", "0",
                 NULL);
    harness_commit(harness);
    return expect_answer(client, 2, code);
}

static void commit(const char *group, const char *queue_id, const char *offset)
{
    harness_send(client, 15, 3, 0, NO_BODY, "consumerGroup", group, "topic", "T", "queueId",
                 queue_id, "commitOffset", offset, NULL);
    harness_commit(harness);
    expect_answer(client, 3, 0);
}

/* From a follower, which knows nothing of the leader's scans. */
static int32_t pull_code(const char *queue_id)
{
    struct command response;
    struct harness_pipe *pipe = harness_connect(&harness->replicas[1], 5001);
    harness_send(pipe, 11, 4, 0, NO_BODY, "consumerGroup", "G", "topic", "T", "queueId", queue_id,
                 "queueOffset", "0", "maxMsgNums", "32", "sysFlag", "4", "commitOffset", "0",
                 "suspendTimeoutMillis", "0", "subscription", "*", "subVersion", "0", NULL);
    harness_commit(harness);
    assert_true(harness_receive(pipe, &response));
    int32_t code = response.code;
    harness_disconnect(pipe);
    return code;
}

static struct topic_config route_now(int64_t *version)
{
    struct topic_tables tables;
    const struct slice name = slice_text("T");
    topic_tables_open_some_routes(&harness_leader(harness)->broker, &name, 1, &tables);
    struct topic_config config = tables.topics[0];
    *version = tables.table.version.counter;
    topic_tables_close(&tables);
    return config;
}

/* The read queues of the route after the next scan. Nameservers take them only if they are told,
 * and with a new version. */
static int32_t routed(void)
{
    int64_t before;
    int64_t after;
    uint32_t registrations = harness_leader(harness)->registrations;
    int32_t earlier = route_now(&before).read_queues;
    harness_advance(harness, 1200);
    int32_t count = route_now(&after).read_queues;
    assert_true(count == earlier ||
                (after > before && harness_leader(harness)->registrations > registrations));
    return count;
}

static bool remains_has(const char *part)
{
    harness_send(client, REQUEST_RAFTMQ_REMAINS, 5, 0, NO_BODY, "topic", "T", NULL);
    harness_commit(harness);
    return slice_contains(expect_answer(client, 5, 0).body, part);
}

static void a_removed_queue_stays_until_every_consumer_group_has_read_it(void **state)
{
    (void)state;
    send_to("2", "", 0);
    set_queues("1", "1");
    assert_int_equal(routed(), 3); // No consumer group has come yet.
    assert_int_equal(pull_code("2"), 0);
    assert_int_equal(pull_code("3"), RESPONSE_INVALID_PARAMETER);
    commit("G", "2", "1");
    commit("H", "0", "0");
    assert_int_equal(routed(), 3);
    commit("H", "2", "1");
    assert_int_equal(routed(), 1);
    commit("I", "0", "0"); // A further group may want it, too.
    assert_int_equal(routed(), 3);
    harness_send(client, 351, 6, 0, NO_BODY, "topic", "T", NULL);
    struct command config = expect_answer(client, 6, 0);
    assert_true(slice_contains(config.body, "\"readQueueNums\":1"));
    assert_int_equal(expect_field(&config, FIELD_ROUTED_QUEUES), 3);
}

static void a_delayed_message_fires_into_a_readable_queue(void **state)
{
    (void)state;
    commit("G", "0", "0");
    send_to("3", "DELAY\0012\002", 0);
    set_queues("2", "2");
    assert_int_equal(routed(), 4);
    harness_advance(harness, 5000);
    assert_int_equal(routed(), 4);
    assert_int_equal(pull_code("3"), 0);
    commit("G", "3", "1");
    assert_int_equal(routed(), 2);
}

static void a_commit_becomes_readable_and_a_rollback_frees_its_queue(void **state)
{
    (void)state;
    commit("G", "0", "0");
    struct half first = make_half(client, "A");
    struct half second = make_half(client, "B");
    set_queues("2", "2");
    assert_int_equal(routed(), 3);
    assert_int_equal(end_half(client, &first, "8", "P"), 0);
    assert_int_equal(pull_code("2"), 0);
    commit("G", "2", "1");
    assert_int_equal(routed(), 3);
    assert_int_equal(end_half(client, &second, "12", "P"), 0);
    assert_int_equal(routed(), 2);
}

static struct command pop(int32_t code)
{
    harness_send(client, 200050, 7, 0, NO_BODY, "consumerGroup", "G", "topic", "T", "queueId", "-1",
                 "maxMsgNums", "32", "invisibleTime", "5000", "pollTime", "0", "bornTime", "0",
                 "initMode", "0", "expType", "TAG", "exp", "*", "order", "false", NULL);
    harness_commit(harness);
    return expect_answer(client, 7, code);
}

static void an_unacknowledged_pop_comes_again(void **state)
{
    (void)state;
    send_to("3", "", 0);
    assert_true(pop(0).body.size > 0);
    set_queues("2", "2");
    assert_int_equal(routed(), 4);
    harness_advance(harness, 5000);
    assert_true(pop(0).body.size > 0);
}

static void a_broadcasting_consumer_keeps_the_queue(void **state)
{
    (void)state;
    send_to("3", "", 0);
    commit("G", "3", "1");
    struct harness_pipe *consumer = harness_connect(harness_leader(harness), 5002);
    harness_send(consumer, 34, 1, 0,
                 slice_text("{\"clientID\":\"c\",\"consumerDataSet\":[{\"groupName\":\"B\","
                            "\"messageModel\":\"BROADCASTING\",\"subscriptionDataSet\":"
                            "[{\"topic\":\"T\",\"subString\":\"*\"}]}]}"),
                 NULL);
    harness_commit(harness);
    set_queues("2", "2");
    assert_int_equal(routed(), 4);
    assert_true(remains_has("\"untracked\":\"B\""));
    harness_disconnect(consumer);
    assert_int_equal(routed(), 2);
}

static void fewer_read_than_write_queues_hide_the_others(void **state)
{
    (void)state;
    send_to("3", "", 0);
    set_queues("2", "3");
    assert_int_equal(routed(), 2);
    assert_int_equal(pull_code("3"), RESPONSE_INVALID_PARAMETER);
    set_queues("3", "2");
    assert_int_equal(routed(), 4);
}

static void a_producer_with_the_old_route_does_not_fail(void **state)
{
    (void)state;
    set_queues("2", "2");
    struct command response = send_to("3", "", 0);
    assert_int_equal(expect_field(&response, "queueId"), 1);
    send_to("4", "", RESPONSE_INVALID_PARAMETER);
    harness_advance(harness, 121000);
    send_to("3", "", RESPONSE_INVALID_PARAMETER);
}

static void a_closed_topic_takes_nothing_and_drains(void **state)
{
    (void)state;
    send_to("1", "", 0);
    commit("G", "1", "0");
    assert_int_not_equal(ask_queues("0", "0", NULL), 0);
    assert_int_equal(ask_queues("0", "0", FIELD_CLOSE_TOPIC), 0);
    send_to("0", "", RESPONSE_TOPIC_NOT_EXIST);
    send_to("-1", "", RESPONSE_TOPIC_NOT_EXIST);
    assert_int_equal(routed(), 2);
    assert_true(remains_has("{\"empty\":false,\"unread\":1,"));
    assert_true(remains_has("[{\"group\":\"G\",\"topic\":\"T\",\"unread\":1,"));
    assert_int_equal(pull_code("1"), 0);
    commit("G", "1", "1");
    assert_int_equal(routed(), 0);
    assert_true(remains_has("{\"empty\":true,"));
}

static void a_leader_without_a_majority_does_not_call_a_topic_empty(void **state)
{
    (void)state;
    harness_leader(harness)->fresh = false;
    harness_send(client, REQUEST_RAFTMQ_REMAINS, 5, 0, NO_BODY, NULL);
    harness_commit(harness);
    expect_answer(client, 5, 14);
}

static int raised;
#define AT_LEVELS(test)                                                                            \
    cmocka_unit_test_setup_teardown(test, open_harness, close_harness),                            \
        cmocka_unit_test_prestate_setup_teardown(test, open_harness, close_harness, &raised)

static void its_steps_keep_an_idle_group_from_dozing(void **state)
{
    (void)state;
    assert_int_equal(harness_stepping_ticks(harness, 3000), 0);
    send_to("2", "", 0);
    set_queues("1", "1");
    assert_in_range(harness_stepping_ticks(harness, 3000), 2, 8);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        AT_LEVELS(a_removed_queue_stays_until_every_consumer_group_has_read_it),
        AT_LEVELS(a_delayed_message_fires_into_a_readable_queue),
        AT_LEVELS(a_commit_becomes_readable_and_a_rollback_frees_its_queue),
        AT_LEVELS(an_unacknowledged_pop_comes_again),
        AT_LEVELS(a_broadcasting_consumer_keeps_the_queue),
        AT_LEVELS(fewer_read_than_write_queues_hide_the_others),
        AT_LEVELS(a_producer_with_the_old_route_does_not_fail),
        AT_LEVELS(a_closed_topic_takes_nothing_and_drains),
        AT_LEVELS(a_leader_without_a_majority_does_not_call_a_topic_empty),
        AT_LEVELS(its_steps_keep_an_idle_group_from_dozing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
