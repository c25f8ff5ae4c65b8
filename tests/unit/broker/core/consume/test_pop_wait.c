/* Pops that wait for a message, or pass over many: when they end. */
#include "tests/unit/broker/core/consume/pop_fixture.h"

#include "broker/core/consume/consume_service.h"

#include <stdio.h>

static void a_pop_waits_for_a_message(void **state)
{
    (void)state;
    send_some("", 1);
    popped(consumer, "32", "0");
    pop_and_wait(consumer, 3);
    harness_commit(harness);
    expect_silence(consumer);
    send_some("", 1);
    expect_offsets(expect_answer(consumer, 3, 0), "1");
}

static void a_pop_waits_for_one_that_is_due(void **state)
{
    (void)state;
    send_some("", 1);
    popped(consumer, "32", "0");
    pop_and_wait(consumer, 3);
    harness_advance(harness, INVISIBLE_MS - BROKER_TICK_MS);
    expect_silence(consumer);
    harness_advance(harness, BROKER_TICK_MS);
    expect_offsets(expect_answer(consumer, 3, 0), "0");
}

static void one_that_is_due_between_two_ticks_waits_for_neither(void **state)
{
    (void)state;
    enum { APART_MS = 7 };
    struct broker *broker = &harness_leader(harness)->broker;
    send_some("", 2);
    popped(consumer, "1", "0");
    harness->now_ms += APART_MS;
    popped(consumer, "1", "1");
    pop_and_wait(consumer, 3);
    pop_and_wait(consumer, 4);
    assert_int_equal(broker_next_due_ms(broker), 0);
    harness->now_ms += BROKER_TICK_MS - 2 * APART_MS;
    harness_advance(harness, INVISIBLE_MS - BROKER_TICK_MS);
    for (int32_t i = 0; i < 2; i++) {
        assert_int_equal(broker_next_due_ms(broker), APART_MS);
        assert_false(broker_serve_due(broker));
        expect_silence(consumer);
        harness->now_ms += APART_MS;
        assert_true(broker_serve_due(broker));
        harness_commit(harness);
        expect_offsets(expect_answer(consumer, 3 + i, 0), i == 0 ? "0" : "1");
    }
    assert_int_equal(broker_next_due_ms(broker), 0);
}

static void a_pop_that_waited_in_vain_is_told(void **state)
{
    (void)state;
    send_some("", 1);
    popped(consumer, "32", "0");
    ack("0", handle_of((int64_t)harness->now_ms, 0), 0);
    pop_and_wait(consumer, 3);
    harness_advance(harness, 15000);
    struct command answer = expect_answer(consumer, 3, 210);
    assert_int_equal(expect_field(&answer, "restNum"), 0);
    assert_int_equal(expect_field(&answer, "popTime"), 0);
    pop_and_wait(consumer, 4);
    harness_disconnect(consumer);
    assert_int_equal(wait_list_count(&harness_leader(harness)->broker.consume->pops.waits), 0);
    consumer = harness_connect(harness_leader(harness), 5000);
}

static void only_so_many_may_wait(void **state)
{
    (void)state;
    harness_leader(harness)->settings.held_pulls_max = 1;
    send_some("", 1);
    popped(consumer, "32", "0");
    pop_and_wait(consumer, 3);
    pop_and_wait(consumer, 4);
    harness_commit(harness);
    expect_answer(consumer, 4, 209);
}

static void pop_of_group_and_wait(const char *group, int32_t opaque)
{
    harness_send(consumer, POP, opaque, 0, NO_BODY, "consumerGroup", group, "topic", "T", "queueId",
                 "-1", "maxMsgNums", "32", "invisibleTime", "10000", "pollTime", "15000",
                 "bornTime", "1", "initMode", "0", NULL);
}

static void there_is_one_look_for_all_of_a_group_in_vain(void **state)
{
    (void)state;
    enum { EACH = 50 };
    const struct pops *pops = &harness_leader(harness)->broker.consume->pops;
    send_message(producer, 1, "T", "", slice_text("body"));
    harness_commit(harness);
    expect_answer(producer, 1, 0);
    for (int32_t i = 0; i <= EACH; i++) {
        pop_of_group_and_wait("G", i);
        pop_of_group_and_wait("H", 100 + i);
        harness_commit(harness);
    }
    expect_offsets(expect_answer(consumer, 0, 0), "0");
    expect_offsets(expect_answer(consumer, 100, 0), "0");
    expect_silence(consumer);
    assert_int_equal(wait_list_count(&pops->waits), 2 * EACH);
    uint32_t looks = pops->turn;
    send_some("", 1);
    expect_offsets(expect_answer(consumer, 1, 0), "1");
    expect_offsets(expect_answer(consumer, 101, 0), "1");
    expect_silence(consumer);
    // Of each group the one that got it, and one in vain; then, as they have ended, once more.
    assert_in_range(pops->turn - looks, 4, 6);
    harness_advance(harness, INVISIBLE_MS); // It is due again for both.
    expect_offsets(expect_answer(consumer, 2, 0), "0,1");
    expect_offsets(expect_answer(consumer, 102, 0), "0,1");
    expect_silence(consumer);
}

/* `count` messages that nobody here asks for, and one that they do. */
static void send_haystack(int count)
{
    for (int i = 0; i < count; i++) {
        send_message(producer, 1, "T", "TAGS\001red\002n\0011\002", slice_text("body"));
    }
    harness_commit(harness);
    for (int i = 0; i < count; i++) {
        expect_answer(producer, 1, 0);
    }
    send_some("TAGS\001blue\002n\0015\002", 1);
}

static void a_pop_that_passes_over_many_ends_with_its_time(void **state)
{
    (void)state;
    send_haystack(2000);
    struct ask ask = any();
    ask.expression = "blue";
    ask.poll = "1000";
    pop_with(consumer, 1, &ask);
    harness_turn(harness);
    harness->now_ms += 1000; // While what it moved is not committed.
    harness_commit(harness);
    expect_answer(consumer, 1, 210);
    assert_int_equal(waiting(), 0);
    pop_with(consumer, 2, &ask); // What was passed over is not looked at again.
    harness_commit(harness);
    expect_offsets(expect_answer(consumer, 2, 0), "2000");
}

static void a_pop_that_does_not_wait_passes_over_so_many(void **state)
{
    (void)state;
    send_haystack(16 * 832); // One look goes through steps of 64 until it has seen 800.
    struct ask ask = any();
    ask.expression = "blue";
    pop_with(consumer, 1, &ask);
    harness_commit(harness);
    expect_answer(consumer, 1, 19);
    assert_int_equal(waiting(), 0);
    pop_with(consumer, 2, &ask);
    harness_commit(harness);
    expect_offsets(expect_answer(consumer, 2, 0), "13312");
}

/* A pop that waits 1 s, and whose messages are read so long. */
static void pop_that_reads_for(uint64_t ms)
{
    struct ask ask = any();
    ask.type = "SQL92";
    ask.expression = "n > 4";
    ask.poll = "1000";
    harness->block_reads = true;
    pop_with(consumer, 1, &ask);
    harness_turn(harness);
    harness->now_ms += ms;
    harness->block_reads = false;
    harness_run_reads(harness);
    harness_commit(harness);
}

static void nothing_is_taken_for_a_pop_long_after_its_time(void **state)
{
    (void)state;
    send_haystack(1);
    pop_that_reads_for(1501);
    expect_answer(consumer, 1, 210);
    assert_int_equal(waiting(), 0);
    pop_that_reads_for(1500); // Its client can be expected to wait a little.
    expect_offsets(expect_answer(consumer, 1, 0), "1");
}

static void a_pop_that_read_too_long_has_moved_on_all_the_same(void **state)
{
    (void)state;
    int64_t stands = -1;
    send_some("n\0011\002", 3);
    pop_that_reads_for(2000);
    expect_answer(consumer, 1, 210);
    assert_true(machine_offset_find(harness_leader(harness)->machine, slice_text("G"),
                                    slice_text("T"), 0, &stands));
    assert_int_equal(stands, 3);
}

static void nothing_is_taken_for_a_client_that_has_gone(void **state)
{
    (void)state;
    struct harness_pipe *other = harness_connect(harness_leader(harness), 5002);
    send_some("", 1);
    popped(consumer, "32", "0"); // The group has its offsets.
    send_some("TAGS\001red\002", 1);
    struct ask ask = any();
    ask.expression = "blue";
    ask.poll = "15000";
    pop_with(other, 1, &ask); // Moves the group on, and would look once more.
    harness_turn(harness);
    harness_disconnect(other);
    send_some("TAGS\001blue\002", 1);
    popped(consumer, "32", "2");
    assert_int_equal(wait_list_count(&harness_leader(harness)->broker.consume->pops.waits), 0);
}

static void who_waits_at_a_leader_that_is_none_any_more_is_to_ask_again(void **state)
{
    (void)state;
    send_some("", 1);
    popped(consumer, "32", "0");
    pop_and_wait(consumer, 3);
    harness_commit(harness);
    const struct replica_state deposed = {.role = REPLICA_FOLLOWER, .term = 2, .leader_id = 0};
    broker_on_state(&harness_leader(harness)->broker, &deposed);
    expect_answer(consumer, 3, 210);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        POP_TEST(a_pop_waits_for_a_message),
        POP_TEST(a_pop_waits_for_one_that_is_due),
        POP_TEST(one_that_is_due_between_two_ticks_waits_for_neither),
        POP_TEST(a_pop_that_waited_in_vain_is_told),
        POP_TEST(only_so_many_may_wait),
        POP_TEST(there_is_one_look_for_all_of_a_group_in_vain),
        POP_TEST(a_pop_that_passes_over_many_ends_with_its_time),
        POP_TEST(a_pop_that_does_not_wait_passes_over_so_many),
        POP_TEST(nothing_is_taken_for_a_pop_long_after_its_time),
        POP_TEST(a_pop_that_read_too_long_has_moved_on_all_the_same),
        POP_TEST(nothing_is_taken_for_a_client_that_has_gone),
        POP_TEST(who_waits_at_a_leader_that_is_none_any_more_is_to_ask_again),
    };
    return cmocka_run_group_tests_name("pop_wait", tests, NULL, NULL);
}
