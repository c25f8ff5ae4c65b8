/* One contract for all long polls, and one for all pulls: each case runs against every kind. */
#include "tests/support/broker_expect.h"

#include "common/remoting/codes.h"
#include "common/remoting/extension.h"

#include <stdio.h>

#define AT_ONCE "4"
#define COMMITS "5"
#define HELD "6"
#define BY_HEARTBEAT "0"

enum { POLL_MS = 15000, HOLD_MAX_MS = 120000 };

struct kind {
    const char *name;
    int32_t code;
    const char *topic;
    const char *group;
    int32_t nothing; /* The response code at the end of its time. */
};

static const struct kind pulls[] = {
    {"pull", REQUEST_PULL_MESSAGE, "T", "G", RESPONSE_PULL_NOT_FOUND},
    {"pull of an LMQ", REQUEST_PULL_MESSAGE, "%LMQ%a", "G", RESPONSE_PULL_NOT_FOUND},
};
static const struct kind pops[] = {
    {"pop", REQUEST_POP_MESSAGE, "T", "G", RESPONSE_POLLING_TIMEOUT},
    {"lite pop", REQUEST_RAFTMQ_LITE_POP, "Chats", "agents", RESPONSE_PULL_NOT_FOUND},
};

static const struct kind *kind;
static struct harness *harness;
static struct harness_replica *leader;
static struct harness_pipe *client;

static struct command response(int32_t code)
{
    harness_commit(harness);
    return expect_answer(client, 1, code);
}

static void put_group(const char *json)
{
    harness_send(client, REQUEST_UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, 1, 0, slice_text(json), NULL);
    response(RESPONSE_SUCCESS);
}

/* T and the LMQ have one message each. */
static int open_scene(void **state)
{
    (void)state;
    harness = harness_new(3);
    harness_raise_level(harness);
    leader = harness_leader(harness);
    client = harness_connect(leader, 5000);
    send_message(client, 1, "T", "INNER_MULTI_DISPATCH\001%LMQ%a\002", slice_text("m"));
    response(RESPONSE_SUCCESS);
    harness_send(client, REQUEST_UPDATE_AND_CREATE_TOPIC, 1, 0, NO_BODY, "topic", "Chats",
                 "readQueueNums", "1", "writeQueueNums", "1", "perm", "6", "topicFilterType",
                 "SINGLE_TAG", "attributes", "+message.type=LITE", NULL);
    response(RESPONSE_SUCCESS);
    put_group("{\"groupName\":\"G\"}");
    put_group("{\"groupName\":\"agents\",\"attributes\":{\"+lite.bind.topic\":\"Chats\"}}");
    if (kind->code == REQUEST_POP_MESSAGE) {
        harness_send(client, REQUEST_UPDATE_CONSUMER_OFFSET, 1, 0, NO_BODY, "consumerGroup", "G",
                     "topic", "T", "queueId", "0", "commitOffset", "1", NULL);
        response(RESPONSE_SUCCESS);
    }
    return 0;
}

static int close_scene(void **state)
{
    (void)state;
    harness_disconnect(client);
    harness_free(harness);
    return 0;
}

/* --- Waiting ------------------------------------------------------------------------------ */

/* It has the fields of every kind, and finds nothing. `behind` is the number of a client at a
 * follower, or NULL. */
static void long_poll(struct harness_pipe *pipe, int32_t opaque, const char *ms, const char *behind)
{
    harness_send(pipe, kind->code, opaque, 0, NO_BODY, "consumerGroup", kind->group, "topic",
                 kind->topic, "queueId", "0", "queueOffset", "1", "maxMsgNums", "32", "sysFlag",
                 HELD, "subscription", "*", "suspendTimeoutMillis", ms, "pollTime", ms,
                 "invisibleTime", "10000", "initMode", "0", "clientId", "c",
                 behind != NULL ? FIELD_FORWARD_CHANNEL : NULL, behind, NULL);
    harness_commit(harness); // A group's first pop waits for its offsets to be logged.
}

/* Not expect_answer(), because an empty lite pop has no remark. */
static void expect_nothing_found(struct harness_pipe *pipe, int32_t opaque)
{
    struct command empty;
    assert_true(harness_receive(pipe, &empty));
    assert_int_equal(empty.opaque, opaque);
    assert_int_equal(empty.code, kind->nothing);
}

static void expect_to_be_held_for(uint64_t ms, struct harness_pipe *pipe)
{
    harness_advance(harness, ms - 2ULL * BROKER_TICK_MS);
    expect_silence(pipe);
    harness_advance(harness, 4ULL * BROKER_TICK_MS);
    expect_nothing_found(pipe, 1);
}

static void a_closed_connection_frees_its_place(void **state)
{
    (void)state;
    struct harness_pipe *gone = harness_connect(leader, 5001);
    struct command full;
    leader->settings.held_pulls_max = 1;
    long_poll(gone, 1, "15000", NULL);
    long_poll(client, 1, "15000", NULL);
    assert_true(harness_receive(client, &full));
    harness_disconnect(gone);
    long_poll(client, 1, "15000", NULL);
    expect_to_be_held_for(POLL_MS, client);
}

/* Stock clients back off after SYSTEM_BUSY, and repeat an empty pull at once. */
static void a_pull_that_cannot_be_held_backs_off_and_gets_messages(void **state)
{
    (void)state;
    harness_link(&harness->replicas[1]);
    for (size_t i = 0; i < 2; i++) {
        struct harness_pipe *pipe = harness_connect(&harness->replicas[i], 5001);
        harness->replicas[i].settings.held_pulls_max = 0;
        // An application that calls a blocking pull itself may not expect an error.
        long_poll(pipe, 1, "15000", NULL);
        expect_nothing_found(pipe, 1);
        harness_send(
            pipe, REQUEST_HEART_BEAT, 1, 0,
            slice_text(
                "{\"clientID\":\"c\",\"consumerDataSet\":[{\"groupName\":\"G\","
                "\"consumeType\":\"CONSUME_PASSIVELY\",\"messageModel\":\"BROADCASTING\"}]}"),
            NULL);
        harness_commit(harness);
        harness_advance(harness, BROKER_TICK_MS);
        pipe->read = pipe->written.size;
        long_poll(pipe, 1, "15000", NULL);
        assert_true(
            slice_contains(expect_answer(pipe, 1, RESPONSE_SYSTEM_BUSY).remark, "maxHeldPulls"));
        harness_disconnect(pipe);
    }
    send_message(client, 1, "T", "INNER_MULTI_DISPATCH\001%LMQ%a\002", slice_text("m"));
    response(RESPONSE_SUCCESS);
    long_poll(client, 1, "15000", NULL);
    response(RESPONSE_SUCCESS);
}

static void a_client_that_leaves_a_follower_frees_its_place(void **state)
{
    (void)state;
    harness_link(&harness->replicas[1]);
    struct harness_pipe *link = harness->replicas[1].at_leader;
    leader->settings.held_pulls_max = 1;
    long_poll(link, 50, "15000", "7");
    harness_send(link, REQUEST_RAFTMQ_CHANNEL_CLOSED, 51, COMMAND_FLAG_ONEWAY, NO_BODY,
                 FIELD_FORWARD_CHANNEL, "7", NULL);
    long_poll(client, 1, "15000", NULL);
    expect_to_be_held_for(POLL_MS, client);
}

static void equal_deadlines_end_in_order_of_arrival(void **state)
{
    (void)state;
    enum { POLLS = 8 };
    for (int32_t i = 0; i < POLLS; i++) {
        long_poll(client, i, "500", NULL);
    }
    harness_advance(harness, 1000);
    for (int32_t i = 0; i < POLLS; i++) {
        expect_nothing_found(client, i);
    }
}

static void the_wait_has_a_maximum(void **state)
{
    (void)state;
    long_poll(client, 1, "9223372036854775807", NULL);
    expect_to_be_held_for(HOLD_MAX_MS, client);
}

/* As in Apache's broker, the setting is about pulls only. */
static void without_long_polling_a_pull_waits_a_second(void **state)
{
    (void)state;
    leader->settings.long_polling = false;
    long_poll(client, 1, "15000", NULL);
    expect_to_be_held_for(kind->code == REQUEST_PULL_MESSAGE ? 1000 : POLL_MS, client);
}

/* --- The check of a pull ------------------------------------------------------------------ */

/* From offset 0. With COMMITS it commits offset 1. */
static void pull(const char *flags, const char *type, const char *version)
{
    harness_send(client, REQUEST_PULL_MESSAGE, 1, 0, NO_BODY, "consumerGroup", "G", "topic",
                 kind->topic, "queueId", "0", "queueOffset", "0", "maxMsgNums", "32", "sysFlag",
                 flags, "commitOffset", "1", "subscription", "*", "expressionType", type,
                 "subVersion", version, NULL);
}

/* Announces version 1 of a subscription. */
static void heartbeat(const char *model, const char *type, const char *expression)
{
    char json[512];
    struct command frame;
    snprintf(json, sizeof json,
             "{\"clientID\":\"c\",\"consumerDataSet\":[{\"groupName\":\"G\",\"consumeType\":"
             "\"CONSUME_ACTIVELY\",\"messageModel\":\"%s\",\"subscriptionDataSet\":[{\"topic\":"
             "\"%s\",\"expressionType\":\"%s\",\"subString\":\"%s\",\"subVersion\":1}]}]}",
             model, kind->topic, type, expression);
    harness_send(client, REQUEST_HEART_BEAT, 1, 0, slice_text(json), NULL);
    harness_advance(harness, 1000);
    while (harness_receive(client, &frame)) { // Notices come with the response.
        assert_true(!command_is_response(&frame) || frame.code == RESPONSE_SUCCESS);
    }
}

static void expect_no_commit(void)
{
    harness_send(client, REQUEST_QUERY_CONSUMER_OFFSET, 1, 0, NO_BODY, "consumerGroup", "G",
                 "topic", kind->topic, "queueId", "0", "setZeroIfNotFound", "false", NULL);
    response(RESPONSE_QUERY_NOT_FOUND);
}

static void a_group_may_be_forbidden_to_consume_or_broadcast(void **state)
{
    (void)state;
    heartbeat("BROADCASTING", "TAG", "*");
    pull(BY_HEARTBEAT, "TAG", "1");
    response(RESPONSE_SUCCESS);
    put_group("{\"groupName\":\"G\",\"consumeEnable\":false}");
    pull(AT_ONCE, "TAG", "1");
    response(RESPONSE_NO_PERMISSION);
    put_group("{\"groupName\":\"G\",\"consumeEnable\":true,\"consumeBroadcastEnable\":false}");
    pull(BY_HEARTBEAT, "TAG", "1");
    response(RESPONSE_NO_PERMISSION);
}

static void a_pull_with_an_invalid_filter_commits_nothing(void **state)
{
    (void)state;
    pull(COMMITS, "SQL92", "1");
    response(RESPONSE_SUBSCRIPTION_PARSE_FAILED);
    expect_no_commit();
}

static void a_change_from_sql_to_tags_needs_no_heartbeat(void **state)
{
    (void)state;
    heartbeat("CLUSTERING", "SQL92", "a > 1");
    pull(BY_HEARTBEAT, "TAG", "2");
    if (kind == &pulls[0]) { // An LMQ has no trail that would need the filter.
        struct command inquiry;
        assert_true(harness_receive(client, &inquiry));
        assert_int_equal(inquiry.code, REQUEST_GET_CONSUMER_RUNNING_INFO);
    }
    response(RESPONSE_SUCCESS);
}

static void a_pull_shows_that_its_client_is_active(void **state)
{
    (void)state;
    harness_advance(harness, 1000);
    pull(AT_ONCE, "TAG", "1");
    response(RESPONSE_SUCCESS);
    assert_int_equal(client->channel->consumed_ms, harness->now_ms);
}

/* Returns the connection that the fork's response will go to. */
static struct harness_pipe *begin_fork(void)
{
    struct harness_pipe *admin = harness_connect(leader, 5001);
    harness_send(admin, REQUEST_RAFTMQ_ACCEPT_REVERT, 1, 0, NO_BODY, NULL);
    expect_silence(admin);
    return admin;
}

/* Its commit would be logged behind the fork, and pass for a position among the new messages. */
static void a_pull_has_no_effect_while_a_fork_is_logged(void **state)
{
    (void)state;
    struct harness_pipe *admin = begin_fork();
    pull(COMMITS, "TAG", "1");
    response(RESPONSE_SYSTEM_BUSY);
    expect_no_commit();
    harness_disconnect(admin);
}

static void a_consumers_commit_has_no_effect_while_a_fork_is_logged(void **state)
{
    (void)state;
    struct harness_pipe *admin = begin_fork();
    harness_send(client, REQUEST_UPDATE_CONSUMER_OFFSET, 1, COMMAND_FLAG_ONEWAY, NO_BODY,
                 "consumerGroup", "G", "topic", kind->topic, "queueId", "0", "commitOffset", "1",
                 NULL);
    harness_commit(harness);
    expect_no_commit();
    harness_disconnect(admin);
}

#define SCENE_TEST(name) cmocka_unit_test_setup_teardown(name, open_scene, close_scene)

int main(void)
{
    const struct CMUnitTest waits[] = {
        SCENE_TEST(a_closed_connection_frees_its_place),
        SCENE_TEST(a_client_that_leaves_a_follower_frees_its_place),
        SCENE_TEST(equal_deadlines_end_in_order_of_arrival),
        SCENE_TEST(the_wait_has_a_maximum),
        SCENE_TEST(without_long_polling_a_pull_waits_a_second),
    };
    const struct CMUnitTest checks[] = {
        SCENE_TEST(a_pull_that_cannot_be_held_backs_off_and_gets_messages),
        SCENE_TEST(a_group_may_be_forbidden_to_consume_or_broadcast),
        SCENE_TEST(a_pull_with_an_invalid_filter_commits_nothing),
        SCENE_TEST(a_change_from_sql_to_tags_needs_no_heartbeat),
        SCENE_TEST(a_pull_shows_that_its_client_is_active),
        SCENE_TEST(a_pull_has_no_effect_while_a_fork_is_logged),
        SCENE_TEST(a_consumers_commit_has_no_effect_while_a_fork_is_logged),
    };
    int failed = 0;
    for (size_t i = 0; i < 2; i++) {
        kind = &pulls[i];
        failed += cmocka_run_group_tests_name(kind->name, waits, NULL, NULL);
        failed += cmocka_run_group_tests_name(kind->name, checks, NULL, NULL);
        kind = &pops[i];
        failed += cmocka_run_group_tests_name(kind->name, waits, NULL, NULL);
    }
    return failed;
}
