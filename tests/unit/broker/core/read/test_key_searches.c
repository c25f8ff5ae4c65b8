/* Searches by key: what they find, and that a long one goes on turn by turn. */
#include "tests/support/test.h"

#include "broker/core/read/key_searches.h"
#include "tests/support/broker_expect.h"

static size_t answers(struct harness_pipe *pipe)
{
    struct command answer;
    size_t count = 0;
    for (; harness_receive(pipe, &answer); count++) {
        assert_int_equal(answer.code, 22); // QUERY_NOT_FOUND
    }
    return count;
}

/* A turn must not last as long as the index is large: heartbeats wait for its end. */
static void searches_for_keys_of_long_ago_go_on_turn_by_turn(void **state)
{
    (void)state;
    enum { CHECKPOINTS = 1500, QUERIES = 5 };
    struct harness *harness = harness_new(1);
    struct harness_replica *leader = harness_leader(harness);
    struct harness_pipe *pipe = harness_connect(leader, 5000);
    struct harness_pipe *gone = harness_connect(leader, 5001);
    for (int i = 0; i < CHECKPOINTS; i++) {
        send_message(pipe, 1, "T", "KEYS\001k\002", slice_text("body"));
        harness_commit(harness);
        expect_answer(pipe, 1, 0);
        struct kv_batch *batch = machine_checkpoint(leader->machine);
        assert_int_equal(kv_write(leader->kv, batch), STATUS_OK);
        machine_checkpoint_written(leader->machine);
        kv_batch_free(batch);
    }
    for (int i = 0; i < QUERIES; i++) {
        harness_send(i == 0 ? gone : pipe, 12, 2, 0, NO_BODY, "topic", "T", "key", "k", "maxNum",
                     "64", "endTimestamp", "1", NULL);
    }
    assert_int_equal(answers(pipe), 0);
    harness_disconnect(gone);
    size_t done = 0;
    for (unsigned turn = 1; done < QUERIES - 1; turn++) {
        broker_turn_end(&leader->broker);
        size_t now = answers(pipe);
        assert_in_range(now, 0, 1);
        done += now;
        // Nothing else need happen for the next one to go on.
        assert_int_equal(leader->turns_wanted, done < QUERIES - 1 ? turn : turn - 1);
    }
    for (int32_t i = 0; i <= KEY_SEARCHES_MAX; i++) {
        harness_send(pipe, 12, 3, 0, NO_BODY, "topic", "T", "key", "k", "endTimestamp", "1", NULL);
    }
    expect_answer(pipe, 3, 2);
    expect_silence(pipe);
    harness_disconnect(pipe);
    harness_free(harness);
}

static void messages_are_found_by_key_and_unique_key(void **state)
{
    (void)state;
    struct harness *harness = harness_new(1);
    struct harness_pipe *pipe = harness_connect(harness_leader(harness), 5000);
    struct command response;
    struct message message;
    send_message(pipe, 1, "T", "UNIQ_KEY\001U1\002KEYS\001k1 k2\002", slice_text("first"));
    send_message(pipe, 2, "T", "UNIQ_KEY\001U2\002KEYS\001k3\002", slice_text("second"));
    harness_commit(harness);
    expect_answer(pipe, 1, 0);
    expect_answer(pipe, 2, 0);
    harness_send(pipe, 12, 3, 0, NO_BODY, "topic", "T", "key", "k2", "maxNum", "10",
                 "beginTimestamp", "0", "endTimestamp", "9999999999999", NULL);
    harness_turn(harness);
    assert_true(harness_receive(pipe, &response));
    assert_int_equal(response.code, 0);
    harness_message(response.body, &message);
    assert_true(slice_equals_text(message.body, "first"));
    assert_int_equal(message.queue_offset, 0);
    harness_send(pipe, 12, 4, 0, NO_BODY, "topic", "T", "key", "U2", "maxNum", "10",
                 "beginTimestamp", "0", "endTimestamp", "9999999999999", "_UNIQUE_KEY_QUERY",
                 "true", NULL);
    harness_turn(harness);
    assert_true(harness_receive(pipe, &response));
    harness_message(response.body, &message);
    assert_true(slice_equals_text(message.body, "second"));
    harness_send(pipe, 12, 5, 0, NO_BODY, "topic", "T", "key", "k3", "maxNum", "10",
                 "beginTimestamp", "0", "endTimestamp", "9999999999999", "_UNIQUE_KEY_QUERY",
                 "true", NULL);
    harness_turn(harness);
    expect_answer(pipe, 5, 22); // A key is no unique key.
    harness_disconnect(pipe);
    harness_free(harness);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(messages_are_found_by_key_and_unique_key),
        cmocka_unit_test(searches_for_keys_of_long_ago_go_on_turn_by_turn),
    };
    return cmocka_run_group_tests_name("key_searches", tests, NULL, NULL);
}
