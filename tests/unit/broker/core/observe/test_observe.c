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
                 "e", "0", "f", "0", "g", "1700000000001", "h", "7", "i", "", "j", "0", NULL);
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
    harness = harness_new(1);
    harness_raise_level(harness);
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
    assert_int_equal(reported("\"kind\":\"consumers-offline\""), OBSERVATIONS_PER_KIND_MAX);
    assert_int_equal(reported("\"truncated\":[\"consumers-offline\"]"), 1);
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

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, open_harness, close_harness)
    const struct CMUnitTest tests[] = {
        TEST(thousands_of_groups_give_a_bounded_report),
        TEST(a_rolling_restart_is_no_churn_but_a_crash_loop_is),
        TEST(a_typo_is_told_from_a_series_of_names),
    };
    return cmocka_run_group_tests_name("observe", tests, NULL, NULL);
}
