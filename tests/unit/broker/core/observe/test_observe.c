/* What a replica reports of applications, with the default delay. */
#include "tests/support/test.h"

#include "common/remoting/codes.h"
#include "common/remoting/extension.h"
#include "tests/support/broker_expect.h"

#include <stdio.h>

enum { DELAY_MS = 60000 };

static struct harness *harness;
static struct harness_pipe *client;

/* How often the leader's report has this text. */
static size_t reported(const char *text)
{
    struct command response;
    harness_send(client, REQUEST_RAFTMQ_STATUS, 9, 0, NO_BODY, FIELD_APPLICATIONS, "true", NULL);
    assert_true(harness_receive(client, &response));
    assert_int_equal(response.code, RESPONSE_SUCCESS);
    size_t count = 0;
    for (size_t i = 0; i < response.body.size; i++) {
        count += slice_starts_with(slice_from(response.body, i), text);
    }
    return count;
}

static void send_to(const char *topic)
{
    harness_send(client, 310, 2, 0, slice_text("m"), "a", "P", "b", topic, "c", "TBW102", "d", "4",
                 "e", "0", "f", "0", "g", "1700000000001", "h", "7", "i", "TAGS\001paid\002", "j",
                 "0", NULL);
    harness_commit(harness);
    expect_answer(client, 2, 0);
}

static struct harness_pipe *join(unsigned number)
{
    char body[256];
    snprintf(body, sizeof body,
             "{\"clientID\":\"c%u\",\"consumerDataSet\":[{\"groupName\":\"G\","
             "\"subscriptionDataSet\":[{\"topic\":\"T\",\"subString\":\"*\"}]}]}",
             number);
    struct harness_pipe *pipe = harness_connect(harness_leader(harness), 6000 + number);
    harness_send(pipe, REQUEST_HEART_BEAT, 1, 0, slice_text(body), NULL);
    harness_commit(harness);
    return pipe;
}

static int open_harness(void **state)
{
    (void)state;
    harness = harness_new(2);
    harness_raise_level(harness);
    harness_link(&harness->replicas[1]);
    client = harness_connect(harness_leader(harness), 5000);
    send_to("T");
    return 0;
}

static int close_harness(void **state)
{
    (void)state;
    harness_disconnect(client);
    harness_free(harness);
    return 0;
}

static void thousands_of_groups_give_a_bounded_report(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2000; i++) {
        char group[16];
        snprintf(group, sizeof group, "G%u", i);
        harness_send(client, 15, 3, COMMAND_FLAG_ONEWAY, NO_BODY, "consumerGroup", group, "topic",
                     "T", "queueId", "0", "commitOffset", "0", NULL);
        harness_commit(harness);
    }
    harness_advance(harness, DELAY_MS - 1000);
    assert_int_equal(reported("\"kind\""), 0);
    harness_advance(harness, 10000);
    assert_int_equal(reported("\"kind\":\"consumers-away\""), OBSERVATIONS_PER_KIND_MAX);
    assert_int_equal(reported("\"truncated\":[\"consumers-away\"]"), 1);
}

static void a_rolling_restart_is_no_churn_but_a_crash_loop_is(void **state)
{
    (void)state;
    enum { MEMBERS = 20 };
    struct harness_pipe *members[MEMBERS];
    for (unsigned i = 0; i < 2 * MEMBERS; i++) {
        if (i >= MEMBERS) {
            harness_disconnect(members[i % MEMBERS]);
        }
        members[i % MEMBERS] = join(i);
        assert_int_equal(reported("\"kind\""), 0);
    }
    for (unsigned i = 0; i < MEMBERS; i++) {
        harness_disconnect(members[i]);
    }
    harness_advance(harness, DELAY_MS + 1000);
    for (unsigned i = 0; i < 10; i++) {
        harness_disconnect(join(i));
    }
    assert_int_equal(reported("consumers-churn"), 1);
    harness_advance(harness, DELAY_MS + 1000);
    assert_int_equal(reported("\"kind\""), 0);
}

static void a_typo_is_told_from_a_series_of_names(void **state)
{
    (void)state;
    static const struct {
        const char *first;
        const char *second;
        bool typo;
    } cases[] = {
        {"Orders", "orders", true},     {"pay-log", "pay_log", true},
        {"invoices", "invoice", true},  {"shipping", "shpiping", true},
        {"refunds", "refonds", true},   {"events1", "events2", false},
        {"TopicA", "TopicB", false},    {"audit", "audit2", false},
        {"billing", "building", false},
    };
    size_t typos = 0;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        send_to(cases[i].first);
        send_to(cases[i].second);
        assert_int_equal(reported("topic-mistyped"), typos);
        harness_advance(harness, DELAY_MS);
        typos += cases[i].typo;
        assert_int_equal(reported("topic-mistyped"), typos);
    }
}

/* A consumer of the group G reads 40 messages at a replica, and commits. Returns whether the leader
 * then reports that its filter has passed over them all. */
static bool is_blamed_for_filter(size_t replica, const char *type, const char *expression)
{
    char body[256];
    snprintf(body, sizeof body,
             "{\"clientID\":\"c\",\"consumerDataSet\":[{\"groupName\":\"G\","
             "\"subscriptionDataSet\":[{\"topic\":\"T\",\"subString\":\"%s\","
             "\"expressionType\":\"%s\",\"subVersion\":1}]}]}",
             expression, type);
    struct harness_pipe *pipe = harness_connect(&harness->replicas[replica], 6000);
    harness_send(pipe, REQUEST_HEART_BEAT, 1, COMMAND_FLAG_ONEWAY, slice_text(body), NULL);
    harness_send(pipe, 15, 3, COMMAND_FLAG_ONEWAY, NO_BODY, "consumerGroup", "G", "topic", "T",
                 "queueId", "0", "commitOffset", "1", NULL);
    harness_advance(harness, DELAY_MS / 10);
    for (unsigned i = 0; i < 40; i++) {
        send_to("T");
    }
    harness_send(pipe, 11, 4, 0, NO_BODY, "consumerGroup", "G", "topic", "T", "queueId", "0",
                 "queueOffset", "1", "maxMsgNums", "64", "sysFlag", "0", "subVersion", "1",
                 "expressionType", type, NULL);
    harness_send(pipe, 15, 5, COMMAND_FLAG_ONEWAY, NO_BODY, "consumerGroup", "G", "topic", "T",
                 "queueId", "0", "commitOffset", "41", NULL);
    harness_advance(harness, DELAY_MS);
    bool blamed = reported("\"messages\":40") > 0;
    assert_true(!blamed || reported("no-match") == 1);
    harness_disconnect(pipe);
    return blamed;
}

static void an_sql_filter_that_matches_nothing_is_reported(void **state)
{
    (void)state;
    assert_true(is_blamed_for_filter(0, "SQL92", "TAGS = 'Paid'"));
}

static void an_sql_filter_that_matches_is_not_reported(void **state)
{
    (void)state;
    assert_false(is_blamed_for_filter(0, "SQL92", "TAGS = 'paid'"));
}

static void a_filter_that_matches_at_a_follower_is_not_reported(void **state)
{
    (void)state;
    assert_false(is_blamed_for_filter(1, "TAG", "paid"));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, open_harness, close_harness)
    const struct CMUnitTest tests[] = {
        TEST(thousands_of_groups_give_a_bounded_report),
        TEST(a_rolling_restart_is_no_churn_but_a_crash_loop_is),
        TEST(a_typo_is_told_from_a_series_of_names),
        TEST(an_sql_filter_that_matches_nothing_is_reported),
        TEST(an_sql_filter_that_matches_is_not_reported),
        TEST(a_filter_that_matches_at_a_follower_is_not_reported),
    };
    return cmocka_run_group_tests_name("observe", tests, NULL, NULL);
}
