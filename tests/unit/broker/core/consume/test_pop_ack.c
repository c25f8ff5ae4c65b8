/* What is said of popped messages: done with (200051, 200151), or not yet (200053). */
#include "tests/unit/broker/core/consume/pop_fixture.h"

#include <stdio.h>

enum { INVISIBLE = 200053, BATCH_ACK = 200151 };

static void what_is_acknowledged_never_comes_again(void **state)
{
    (void)state;
    send_some("", 2);
    int64_t pop_ms = popped(consumer, "32", "0,1");
    ack("0", handle_of(pop_ms, 0), 0);
    ack("0", handle_of(pop_ms, 0), 208);
    harness_advance(harness, INVISIBLE_MS + BROKER_TICK_MS);
    popped(consumer, "32", "1");
}

static void acks(const char *format, int64_t pop_ms, int32_t code)
{
    char body[512];
    snprintf(body, sizeof body, format, harness_leader(harness)->group.name.text,
             (long long)pop_ms);
    harness_send(consumer, BATCH_ACK, 6, 0, slice_text(body), NULL);
    harness_commit(harness);
    expect_answer(consumer, 6, code);
}

static void many_are_acknowledged_at_once(void **state)
{
    (void)state;
    send_some("", 12);
    int64_t pop_ms = popped(consumer, "32", "0,1,2,3,4,5,6,7,8,9,10,11");
    // 1, 3, and 9, which is bit 8 from 1 on.
    acks("{\"brokerName\":\"%s\",\"acks\":[{\"c\":\"G\",\"t\":\"T\",\"r\":\"0\",\"so\":1,\"q\":0,"
         "\"rq\":0,\"pt\":%lld,\"it\":10000,\"b\":\"BQE=\"}]}",
         pop_ms, 0);
    assert_int_equal(waiting(), 9);
    // By its long names; what is over, elsewhere or nothing does not harm the rest.
    acks(
        "{\"brokerName\":\"%s\",\"acks\":[{\"consumerGroup\":\"G\",\"topic\":\"T\",\"retry\":\"0\","
        "\"startOffset\":1,\"queueId\":0,\"popTime\":%lld,\"bitSet\":\"AwA=\"},"
        "{\"c\":\"G\",\"t\":\"none\",\"r\":\"0\",\"so\":0,\"q\":7,\"pt\":1,\"b\":\"//8=\"},"
        "{\"c\":\"G\",\"t\":\"T\",\"r\":\"1\",\"so\":0,\"q\":0,\"pt\":1,\"b\":\"AQ==\"},{}]}",
        pop_ms, 0);
    assert_int_equal(waiting(), 8);
    acks("{\"brokerName\":\"%s\",\"acks\":[],\"x\":%lld}", pop_ms, 208);
    acks("{\"brokerName\":\"not-%s\",\"acks\":[{\"c\":\"G\",\"t\":\"T\",\"so\":0,\"q\":0,"
         "\"pt\":%lld,\"b\":\"AQ==\"}]}",
         pop_ms, 29);
    acks("{\"brokerName\":\"%s\",\"acks\":[{\"pt\":%lld,\"b\":\"!\"}]}", pop_ms, 1);
    acks("no JSON %s %lld", pop_ms, 1);
    assert_int_equal(waiting(), 8);
}

static void an_invisible_time_can_be_changed(void **state)
{
    (void)state;
    send_some("", 1);
    int64_t pop_ms = popped(consumer, "32", "0");
    harness_advance(harness, 1000);
    harness_send(consumer, INVISIBLE, 5, 0, NO_BODY, "consumerGroup", "G", "topic", "T", "queueId",
                 "0", "extraInfo", handle_of(pop_ms, 0), "offset", "0", "invisibleTime", "2000",
                 NULL);
    harness_commit(harness);
    struct command answer = expect_answer(consumer, 5, 0);
    assert_int_equal(expect_field(&answer, "popTime"), pop_ms + 1000);
    assert_int_equal(expect_field(&answer, "invisibleTime"), 2000);
    assert_int_equal(expect_field(&answer, "reviveQid"), 0);
    ack("0", handle_of(pop_ms, 0), 208);
    harness_advance(harness, 2000);
    popped(consumer, "32", "0");
    harness_send(consumer, INVISIBLE, 5, 0, NO_BODY, "consumerGroup", "G", "topic", "T", "queueId",
                 "0", "extraInfo", handle_of(pop_ms + 1000, 0), "offset", "0", "invisibleTime",
                 "2000", NULL);
    harness_commit(harness);
    expect_answer(consumer, 5, 208);
}

/* Asks for 2 s with `option` set, as an agent does. An `age_ms` other than 0 makes it a repeat. */
static void change_with_serial(int64_t pop_ms, const char *option, uint32_t age_ms)
{
    struct command request;
    char text[SERIAL_TEXT_SIZE];
    command_init_request(&request, INVISIBLE, 5);
    command_add(&request, "consumerGroup", slice_text("G"));
    command_add(&request, "topic", slice_text("T"));
    command_add(&request, "queueId", slice_text("0"));
    command_add(&request, "offset", slice_text("0"));
    command_add(&request, "extraInfo", slice_text(handle_of(pop_ms, 0)));
    command_add(&request, "invisibleTime", slice_text("2000"));
    command_add(&request, option, slice_text("true"));
    command_set_serial(&request, &(struct serial){.sender = 7, .sequence = 1, .age_ms = age_ms},
                       text);
    broker_on_command(&consumer->replica->broker, consumer->channel, &request);
    harness_commit(harness);
    expect_answer(consumer, 5, 0);
}

static void expect_applied_once(const char *option)
{
    harness_raise_level(harness);
    send_some("", 1);
    int64_t pop_ms = popped(consumer, "32", "0");
    change_with_serial(pop_ms, option, 0);
    harness_advance(harness, 1500);
    change_with_serial(pop_ms, option, 1500);
    harness_advance(harness, 500 + BROKER_TICK_MS);
    popped(consumer, "32", "0");
}

static void a_repeated_suspension_is_applied_once(void **state)
{
    (void)state;
    expect_applied_once("suspend");
}

static void a_repeated_renewal_is_applied_once(void **state)
{
    (void)state;
    expect_applied_once("keepHandle");
}

static void handles_of_others_do_nothing(void **state)
{
    (void)state;
    char text[128];
    send_some("", 2);
    int64_t pop_ms = popped(consumer, "32", "0,1");
    ack("1", handle_of(pop_ms, 0), 29); // Of another message.
    ack("9", handle_of(pop_ms, 9), 208);
    ack("0", handle_of(pop_ms - 1, 0), 208);
    ack("0", "", 29);
    ack("0", "0 1 2 3", 29);
    ack("0", "0 1 2 3 4 5 6 7 8", 29);
    ack("0", "-1 1 2 0 0 b 0 0", 29);
    snprintf(text, sizeof text, "0 %lld 10000 0 0 other 0 0", (long long)pop_ms);
    ack("0", text, 29);
    snprintf(text, sizeof text, "0 %lld 10000 0 1 %s 0 0", (long long)pop_ms,
             harness_leader(harness)->group.name.text);
    ack("0", text, 208); // Of a retry topic.
    harness_send(consumer, ACK, 5, 0, NO_BODY, "consumerGroup", "other", "topic", "T", "queueId",
                 "0", "extraInfo", handle_of(pop_ms, 0), "offset", "0", NULL);
    harness_commit(harness);
    expect_answer(consumer, 5, 208);
    harness_send(consumer, ACK, 5, 0, NO_BODY, "consumerGroup", "G", "topic", "none", "queueId",
                 "0", "extraInfo", handle_of(pop_ms, 0), "offset", "0", NULL);
    expect_answer(consumer, 5, 17);
    harness_send(consumer, ACK, 5, 0, NO_BODY, "consumerGroup", "G", "topic", "T", "queueId", "4",
                 "extraInfo", handle_of(pop_ms, 0), "offset", "0", NULL);
    expect_answer(consumer, 5, 29);
    harness_send(consumer, ACK, 5, 0, NO_BODY, "consumerGroup", "G", NULL);
    expect_answer(consumer, 5, 29);
    assert_int_equal(waiting(), 2);
}

static void tools_see_what_is_in_flight_as_not_consumed(void **state)
{
    (void)state;
    send_some("", 5);
    int64_t pop_ms = popped(consumer, "3", "0,1,2");
    ack("1", handle_of(pop_ms, 1), 0);
    harness_send(consumer, 208, 8, 0, NO_BODY, "consumerGroup", "G", NULL);
    struct command answer = expect_answer(consumer, 8, 0);
    assert_true(slice_contains(answer.body, "\"brokerOffset\":5,\"consumerOffset\":1,"));
    assert_true(slice_contains(answer.body, "\"pullOffset\":3"));
    harness_send(consumer, 317, 9, 0, NO_BODY, "isOrder", "false", NULL);
    answer = expect_answer(consumer, 9, 0);
    assert_true(slice_contains(answer.body, "\"totalDiff\":4,\"totalInflightDiff\":2"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        POP_TEST(what_is_acknowledged_never_comes_again),
        POP_TEST(many_are_acknowledged_at_once),
        POP_TEST(an_invisible_time_can_be_changed),
        POP_TEST(a_repeated_suspension_is_applied_once),
        POP_TEST(a_repeated_renewal_is_applied_once),
        POP_TEST(handles_of_others_do_nothing),
        POP_TEST(tools_see_what_is_in_flight_as_not_consumed),
    };
    return cmocka_run_group_tests_name("pop_ack", tests, NULL, NULL);
}
