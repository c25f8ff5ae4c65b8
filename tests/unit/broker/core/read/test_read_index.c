/* Pulls beyond the end, of a queue and of an LMQ, at a leader that is always an entry behind. */
#include "tests/support/broker_expect.h"

#include "broker/core/read/read_index.h"
#include "common/remoting/codes.h"

#define AT_ONCE "4"
#define HELD "6"

static struct {
    struct harness *harness;
    struct harness_replica *leader;
    struct harness_pipe *producer;
    struct harness_pipe *consumer;
    const char *topic;
} scene;

static void store(const char *topic, const char *properties)
{
    send_message(scene.producer, 1, topic, properties, slice_text("m"));
    harness_commit(scene.harness);
    expect_answer(scene.producer, 1, RESPONSE_SUCCESS);
}

static void grow(void)
{
    store("T", "INNER_MULTI_DISPATCH\001%LMQ%a\002");
}

static void pull(const char *offset, const char *flags)
{
    harness_send(scene.consumer, REQUEST_PULL_MESSAGE, 2, 0, NO_BODY, "consumerGroup", "G", "topic",
                 scene.topic, "queueId", "0", "queueOffset", offset, "maxMsgNums", "32", "sysFlag",
                 flags, "commitOffset", "0", "suspendTimeoutMillis", "15000", "subscription", "*",
                 NULL);
}

/* Time passes, and nothing is applied. */
static void stall(uint64_t ms)
{
    for (uint64_t passed = 0; passed < ms; passed += BROKER_TICK_MS) {
        scene.harness->now_ms += BROKER_TICK_MS;
        broker_tick(&scene.leader->broker);
    }
}

static void expect_to_stay_at(int64_t offset)
{
    struct command response = expect_answer(scene.consumer, 2, RESPONSE_PULL_NOT_FOUND);
    assert_int_equal(expect_field(&response, "nextBeginOffset"), offset);
}

static int open_scene(void **state)
{
    (void)state;
    scene.harness = harness_new(1);
    harness_raise_level(scene.harness);
    scene.leader = harness_leader(scene.harness);
    scene.producer = harness_connect(scene.leader, 5000);
    scene.consumer = harness_connect(scene.leader, 5001);
    grow();
    scene.leader->behind = true;
    return 0;
}

static int close_scene(void **state)
{
    (void)state;
    harness_disconnect(scene.producer);
    harness_disconnect(scene.consumer);
    harness_free(scene.harness);
    return 0;
}

static void an_invalid_offset_is_moved_when_the_index_is_applied(void **state)
{
    (void)state;
    pull("7", AT_ONCE);
    stall(BROKER_TICK_MS);
    expect_silence(scene.consumer);
    store("Other", "");
    stall(BROKER_TICK_MS);
    expect_answer(scene.consumer, 2, RESPONSE_PULL_OFFSET_MOVED);
}

static void the_queue_does_not_grow_past_a_held_pull(void **state)
{
    (void)state;
    pull("3", HELD);
    grow();
    expect_answer(scene.consumer, 2, RESPONSE_PULL_OFFSET_MOVED);
}

static void an_offset_from_a_faster_follower_stays(void **state)
{
    (void)state;
    pull("2", AT_ONCE);
    pull("2", HELD);
    grow();
    stall(BROKER_TICK_MS);
    expect_to_stay_at(2);
    stall(READ_INDEX_WAIT_MS);
    expect_silence(scene.consumer);
    grow();
    expect_answer(scene.consumer, 2, RESPONSE_SUCCESS);
}

static void only_a_held_pull_outwaits_a_stalled_disk(void **state)
{
    (void)state;
    pull("7", AT_ONCE);
    pull("8", HELD);
    stall(READ_INDEX_WAIT_MS);
    expect_to_stay_at(7);
    stall(READ_INDEX_WAIT_MS);
    expect_silence(scene.consumer);
    store("Other", "");
    stall(BROKER_TICK_MS);
    expect_answer(scene.consumer, 2, RESPONSE_PULL_OFFSET_MOVED);
    pull("9", HELD);
    stall(15000);
    expect_to_stay_at(9);
}

static void a_leader_without_a_majority_moves_nobody(void **state)
{
    (void)state;
    pull("7", AT_ONCE);
    store("Other", "");
    scene.leader->fresh = false;
    stall(BROKER_TICK_MS);
    expect_to_stay_at(7);
}

static void a_pull_within_the_queue_does_not_wait(void **state)
{
    (void)state;
    pull("0", AT_ONCE);
    expect_answer(scene.consumer, 2, RESPONSE_SUCCESS);
    pull("1", AT_ONCE);
    expect_to_stay_at(1);
}

static void waiting_pulls_count_as_held(void **state)
{
    (void)state;
    scene.leader->settings.held_pulls_max = 8;
    pull("7", AT_ONCE);
    expect_silence(scene.consumer);
    for (int i = 0; i < 100; i++) {
        pull("8", AT_ONCE);
    }
    expect_to_stay_at(8);
}

#define SCENE_TEST(name) cmocka_unit_test_setup_teardown(name, open_scene, close_scene)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENE_TEST(an_invalid_offset_is_moved_when_the_index_is_applied),
        SCENE_TEST(the_queue_does_not_grow_past_a_held_pull),
        SCENE_TEST(an_offset_from_a_faster_follower_stays),
        SCENE_TEST(only_a_held_pull_outwaits_a_stalled_disk),
        SCENE_TEST(a_leader_without_a_majority_moves_nobody),
        SCENE_TEST(a_pull_within_the_queue_does_not_wait),
        SCENE_TEST(waiting_pulls_count_as_held),
    };
    scene.topic = "T";
    int failed = cmocka_run_group_tests_name("read index of a queue", tests, NULL, NULL);
    scene.topic = "%LMQ%a";
    return failed + cmocka_run_group_tests_name("read index of an LMQ", tests, NULL, NULL);
}
