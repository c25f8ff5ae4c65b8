/* Whom the checker asks about undecided halves, and when it asks nobody. */
#include "tests/support/test.h"

#include "tests/support/broker_expect.h"

#include <stdio.h>

enum { FIRST_CHECK_MS = 6500, INTERVAL_MS = 30500, A_ROUND = 256, TICK_MS = 50 };

static struct harness *harness;

static int set_up(void **state)
{
    (void)state;
    harness = harness_new(1);
    harness_configure(harness, "transactionTimeOut=6000");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    harness_free(harness);
    return 0;
}

static struct harness_pipe *connect_producer(uint32_t port, const char *group)
{
    char text[128];
    struct harness_pipe *pipe = harness_connect(harness_leader(harness), port);
    snprintf(text, sizeof text,
             "{\"clientID\":\"c%u\",\"producerDataSet\":[{\"groupName\":\"%s\"}]}", port, group);
    harness_send(pipe, 34, 1, 0, slice_text(text), NULL);
    expect_answer(pipe, 1, 0);
    return pipe;
}

static void send_halves(struct harness_pipe *pipe, const char *group, int count)
{
    for (int i = 0; i < count; i++) {
        char properties[128];
        snprintf(properties, sizeof properties,
                 "UNIQ_KEY\001%s%d\002TRAN_MSG\001true\002PGROUP\001%s\002", group, i, group);
        send_message(pipe, 2, "T", properties, slice_text("pay"));
    }
    harness_commit(harness);
    for (int i = 0; i < count; i++) {
        expect_answer(pipe, 2, 0);
    }
}

/* Questions that came since the last look. */
static int questions(struct harness_pipe *pipe)
{
    struct command command;
    int count = 0;
    while (harness_receive(pipe, &command)) {
        assert_int_equal(command.code, 39);
        count++;
    }
    return count;
}

/* Its listener may hang, while its heartbeats go on. */
static void who_does_not_answer_is_not_the_only_one_asked(void **state)
{
    (void)state;
    struct harness_pipe *sender = connect_producer(5000, "P");
    struct harness_pipe *other = connect_producer(5001, "P");
    send_halves(sender, "P", 1);
    harness_advance(harness, FIRST_CHECK_MS);
    assert_int_equal(questions(sender), 1); // It knows best.
    assert_int_equal(questions(other), 0);
    harness_advance(harness, 3 * INTERVAL_MS);
    assert_in_range(questions(other), 1, 2);
    assert_in_range(questions(sender), 1, 2);
    harness_disconnect(sender);
    harness_disconnect(other);
}

static void a_group_with_much_to_ask_leaves_others_their_turn(void **state)
{
    (void)state;
    struct harness_pipe *many = connect_producer(5000, "P");
    struct harness_pipe *one = connect_producer(5001, "Q");
    send_halves(many, "P", 4 * A_ROUND);
    send_halves(one, "Q", 1);
    int rounds = 0;
    harness_advance(harness, FIRST_CHECK_MS - 1000);
    while (questions(many) == 0) {
        harness_advance(harness, TICK_MS);
    }
    for (; questions(one) == 0; rounds++) {
        harness_advance(harness, TICK_MS);
    }
    assert_in_range(rounds, 0, 1);
    harness_disconnect(many);
    harness_disconnect(one);
}

static void who_does_not_read_keeps_nobody_else_from_being_asked(void **state)
{
    (void)state;
    struct harness_pipe *stuck = connect_producer(5000, "P");
    struct harness_pipe *other = connect_producer(5001, "Q");
    send_halves(stuck, "P", A_ROUND + 1); // All older than the other's.
    send_halves(other, "Q", 1);
    stuck->congested = true;
    harness_advance(harness, FIRST_CHECK_MS);
    assert_int_equal(questions(other), 1);
    // A colleague of the one that is stuck is asked in its place.
    struct harness_pipe *colleague = connect_producer(5002, "P");
    harness_advance(harness, 2 * TICK_MS);
    assert_true(questions(colleague) > 0);
    harness_disconnect(colleague);
    harness_disconnect(stuck);
    harness_disconnect(other);
}

static void nobody_is_asked_about_what_cannot_be_written_down(void **state)
{
    (void)state;
    struct harness_pipe *pipe = connect_producer(5000, "P");
    struct broker *broker = &harness_leader(harness)->broker;
    send_halves(pipe, "P", 1);
    broker->log_full = true;
    harness_advance(harness, 2 * FIRST_CHECK_MS);
    assert_int_equal(questions(pipe), 0);
    broker->log_full = false;
    harness_advance(harness, 2 * TICK_MS);
    assert_int_equal(questions(pipe), 1);
    harness_disconnect(pipe);
}

int main(void)
{
#define TEST(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(who_does_not_answer_is_not_the_only_one_asked),
        TEST(a_group_with_much_to_ask_leaves_others_their_turn),
        TEST(who_does_not_read_keeps_nobody_else_from_being_asked),
        TEST(nobody_is_asked_about_what_cannot_be_written_down),
    };
#undef TEST
    return cmocka_run_group_tests_name("checker", tests, NULL, NULL);
}
