/* Requests that wait for the store, and what may happen to the state meanwhile. */
#include "tests/support/broker_expect.h"

#include "broker/core/read/read_service.h"

#include <inttypes.h>
#include <stdio.h>

static struct harness *harness;
static struct harness_replica *leader;
static struct harness_pipe *client;

static void send_one(void)
{
    send_message(client, 1, "T", "KEYS\001k\002", slice_text("body"));
    harness_commit(harness);
    expect_answer(client, 1, 0);
}

static void checkpoint(void)
{
    struct kv_batch *batch = machine_checkpoint(leader->machine);
    assert_int_equal(kv_write(leader->kv, batch), STATUS_OK);
    machine_checkpoint_written(leader->machine);
    kv_batch_free(batch);
}

/* One message, whose index entry is only in the store. */
static int set_up(void **state)
{
    (void)state;
    harness = harness_new(1);
    leader = harness_leader(harness);
    client = harness_connect(leader, 5000);
    send_one();
    harness_reopen(leader);
    leader->block_store = true;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    harness_disconnect(client);
    harness_free(harness);
    return 0;
}

static void query_offset(struct harness_pipe *pipe, int32_t opaque)
{
    harness_send(pipe, 14, opaque, 0, NO_BODY, "consumerGroup", "New", "topic", "T", "queueId", "0",
                 NULL);
}

static void cut_the_message(void)
{
    leader->settings.log_size_max = 2 * (uint64_t)SEGMENT_SIZE;
    for (int i = 0; i < 2; i++) {
        harness_next_segment(harness);
        send_one();
    }
    harness_advance(harness, 2 * RETENTION_PERIOD_MS);
    checkpoint();
}

static void sends_go_on_while_a_pull_waits(void **state)
{
    (void)state;
    send_pull(client, 2, "0", "4", "*");
    send_one();
    expect_silence(client);
    harness_run_store_jobs(leader);
    struct command response = expect_answer(client, 2, 0);
    assert_int_equal(expect_field(&response, "nextBeginOffset"), 2);
}

static void a_cut_meanwhile_moves_the_pull(void **state)
{
    (void)state;
    send_pull(client, 2, "0", "4", "*");
    cut_the_message();
    harness_run_store_jobs(leader);
    expect_answer(client, 2, 21);
}

static void a_topic_that_is_deleted_meanwhile_is_not_corruption(void **state)
{
    (void)state;
    query_offset(client, 2);
    harness_send(client, 215, 3, 0, NO_BODY, "topic", "T", NULL);
    harness_commit(harness);
    expect_answer(client, 3, 0);
    checkpoint();
    harness_run_store_jobs(leader);
    expect_answer(client, 2, 22);
    assert_false(kv_damaged(leader->kv));
}

/* QUERY_NOT_FOUND would make the consumer start at the end of the queue. */
static void a_request_that_waits_too_long_fails_instead_of_guessing(void **state)
{
    (void)state;
    struct harness_pipe *other = harness_connect(leader, 5001);
    for (int i = 0; i < STORE_READS_RUNNING_MAX; i++) {
        query_offset(other, i);
    }
    harness_disconnect(other);
    query_offset(client, 2);
    harness_advance(harness, STORE_READS_WAIT_MAX_MS + 100);
    expect_answer(client, 2, status_response_code(STATUS_OVERLOADED));
    harness_run_store_jobs(leader);
    assert_int_equal(leader->broker.reads->store_reads.held, 0);
}

static void expect_hash(uint64_t hash)
{
    char text[24];
    snprintf(text, sizeof text, "%016" PRIx64, hash);
    harness_run_store_jobs(leader);
    assert_true(slice_contains(expect_answer(client, 2, 0).body, text));
}

static void the_hash_is_of_one_state(void **state)
{
    (void)state;
    send_one();
    uint64_t hash = machine_hash(leader->machine);
    harness_send(client, 7100, 2, 0, NO_BODY, "hash", "true", NULL);
    send_one();
    checkpoint();
    expect_hash(hash);
    harness_send(client, 7100, 2, 0, NO_BODY, "hash", "true", NULL);
    cut_the_message();
    expect_hash(machine_hash(leader->machine));
    assert_false(kv_damaged(leader->kv));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(sends_go_on_while_a_pull_waits),
        TEST(a_cut_meanwhile_moves_the_pull),
        TEST(a_topic_that_is_deleted_meanwhile_is_not_corruption),
        TEST(a_request_that_waits_too_long_fails_instead_of_guessing),
        TEST(the_hash_is_of_one_state),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
