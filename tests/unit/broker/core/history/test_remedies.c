/* Operators' remedies that overlap: each was chosen before the other was applied, so only apply can
 * reject the second. The consumer group is G. */
#include "common/base/cluster/feature_level.h"
#include "common/remoting/codes.h"
#include "common/remoting/extension.h"
#include "common/remoting/names.h"
#include "common/remoting/response_status.h"
#include "tests/support/history_scene.h"

#include <inttypes.h>
#include <stdio.h>

#define TEST(name) static void name([[maybe_unused]] void **state)
#define LETTER(offset) "RAFTMQ_DEAD_LETTER\001broker-a:0:" #offset "\002"
#define RESENT(position) "RAFTMQ_RESENT\001" #position "\002"

static void make_letters(int count)
{
    char offset[24];
    for (int i = 0; i < count; i++) {
        (void)snprintf(offset, sizeof offset, "%" PRIu64, scene_send("T", "", "payment"));
        harness_send(scene.client, REQUEST_CONSUMER_SEND_MSG_BACK, 1, 0, NO_BODY, "offset", offset,
                     "group", "G", "delayLevel", "-1", NULL);
        scene_response(0);
    }
}

static void ask_copy(const char *properties)
{
    send_message(scene.client, 1, "%RETRY%G", properties, slice_text("payment"));
}

static void ask_discard(const char *from, const char *to)
{
    harness_send(scene.client, REQUEST_RAFTMQ_DISCARD_LETTERS, 1, 0, NO_BODY, "consumerGroup",
                 GROUP_DEAD_LETTERS, "topic", "%DLQ%G", "queueId", "0", "from", from, "to", to,
                 NULL);
}

static void ask_commit(const char *group, const char *topic, const char *offset)
{
    harness_send(scene.client, REQUEST_UPDATE_CONSUMER_OFFSET, 1, 0, NO_BODY, "consumerGroup",
                 group, "topic", topic, "queueId", "0", "commitOffset", offset, NULL);
}

static void ask_skip(const char *offset)
{
    harness_send(scene.client, REQUEST_RAFTMQ_SKIP_MESSAGE, 1, 0, NO_BODY, "group", "G", "topic",
                 "T", "queueId", "0", "offset", offset, NULL);
}

static void expect(enum status status)
{
    struct command response;
    scene_settle();
    assert_true(harness_receive(scene.client, &response));
    assert_int_equal(response_status(&response), status);
}

static void copy(const char *properties, enum status status)
{
    ask_copy(properties);
    expect(status);
}

static void delete_topic(const char *topic)
{
    harness_send(scene.client, REQUEST_DELETE_TOPIC_IN_BROKER, 1, 0, NO_BODY, "topic", topic, NULL);
    expect(STATUS_OK);
}

static int64_t copies(void)
{
    const struct queue *queue = scene_queue("%RETRY%G");
    return queue == NULL ? 0 : queue->offset_next;
}

static int64_t offset_of(const char *group, const char *topic)
{
    int64_t offset = -1;
    assert_true(machine_offset_find(scene.leader->machine, slice_text(group), slice_text(topic), 0,
                                    &offset));
    return offset;
}

TEST(two_replays_store_one_copy)
{
    make_letters(2);
    ask_copy(LETTER(1));
    ask_copy(LETTER(1));
    ask_copy(LETTER(0));
    expect(STATUS_OK);
    expect(STATUS_EXISTS);
    expect(STATUS_OK);
    assert_int_equal(copies(), 2);
}

TEST(a_follower_forwards_no_second_copy)
{
    make_letters(1);
    struct harness_replica *follower = &scene.harness->replicas[1];
    harness_link(follower);
    struct harness_pipe *other = harness_connect(follower, 5001);
    ask_copy(LETTER(0));
    send_message(other, 1, "%RETRY%G", LETTER(0), slice_text("payment"));
    expect(STATUS_OK);
    struct command response;
    assert_true(harness_receive(other, &response));
    assert_int_equal(response_status(&response), STATUS_EXISTS);
    assert_int_equal(copies(), 1);
    harness_disconnect(other);
}

TEST(a_letter_that_outlasts_its_copy_stays_replayed)
{
    scene.leader->settings.spare_ms = 1000 * HOUR_MS;
    make_letters(2);
    copy(LETTER(1), STATUS_OK);
    ask_commit("G", "%RETRY%G", "1");
    expect(STATUS_OK);
    scene_grow(4);
    assert_int_equal(scene_queue("%RETRY%G")->offset_first, 1);
    assert_int_equal(scene_queue("%DLQ%G")->offset_first, 0);
    copy(LETTER(1), STATUS_EXISTS);
    harness_send(scene.client, REQUEST_RAFTMQ_TRAIL, 1, 0, NO_BODY, "consumerGroup",
                 GROUP_DEAD_LETTERS, "topic", "%DLQ%G", "queueId", "0", "offset", "1", NULL);
    assert_true(slice_contains(scene_response(0).body, "\"replayed\":true"));
    copy(LETTER(0), STATUS_OK);
}

TEST(a_discard_or_purge_that_comes_first_stops_the_replay)
{
    make_letters(4);
    ask_discard("3", "4");
    ask_copy(LETTER(3));
    ask_discard("0", "2");
    ask_copy(LETTER(1));
    ask_copy(LETTER(2));
    expect(STATUS_OK);
    expect(STATUS_EXISTS);
    expect(STATUS_OK);
    expect(STATUS_EXISTS);
    expect(STATUS_OK);
    assert_int_equal(copies(), 1);
}

TEST(a_replay_that_comes_first_stops_the_discard)
{
    make_letters(2);
    ask_copy(LETTER(1));
    ask_discard("1", "2");
    expect(STATUS_OK);
    expect(STATUS_EXISTS);
}

TEST(a_slower_run_opens_no_letter_again)
{
    make_letters(3);
    ask_commit(GROUP_DEAD_LETTERS, "%DLQ%G", "3");
    expect(STATUS_OK);
    ask_commit(GROUP_DEAD_LETTERS, "%DLQ%G", "1");
    expect(STATUS_OK);
    assert_int_equal(offset_of(GROUP_DEAD_LETTERS, "%DLQ%G"), 3);
    copy(LETTER(2), STATUS_EXISTS);
}

TEST(a_letter_of_a_new_topic_is_another_letter)
{
    make_letters(1);
    copy(LETTER(0), STATUS_OK);
    delete_topic("%DLQ%G");
    make_letters(1);
    copy(LETTER(0), STATUS_OK);
    copy(LETTER(0), STATUS_EXISTS);
}

TEST(a_copy_that_went_with_its_topic_does_not_count)
{
    make_letters(1);
    copy(LETTER(0), STATUS_OK);
    delete_topic("%RETRY%G");
    copy(LETTER(0), STATUS_OK);
}

TEST(a_consumer_can_send_a_replayed_copy_back)
{
    make_letters(1);
    copy(LETTER(0), STATUS_OK);
    copy(LETTER(0) "DELAY\0011\002", STATUS_OK);
    scene_advance(2000);
    assert_int_equal(copies(), 2);
}

TEST(two_resends_store_one_copy_for_each_group)
{
    ask_copy(RESENT(4096));
    ask_copy(RESENT(4096));
    ask_copy(RESENT(8192));
    send_message(scene.client, 1, "%RETRY%H", RESENT(4096), slice_text("payment"));
    expect(STATUS_OK);
    expect(STATUS_EXISTS);
    expect(STATUS_OK);
    expect(STATUS_OK);
    harness_reopen(scene.leader);
    copy(RESENT(4096), STATUS_EXISTS);
    assert_int_equal(copies(), 2);
}

TEST(a_name_that_is_no_letter_guards_only_against_itself)
{
    make_letters(1);
    copy("RAFTMQ_DEAD_LETTER\001:\002", STATUS_OK);
    copy("RAFTMQ_DEAD_LETTER\001a:99999999999:-1\002", STATUS_OK);
    copy(LETTER(0), STATUS_OK);
}

TEST(below_its_feature_level_a_copy_is_an_ordinary_message)
{
    harness_raise_level_to(scene.harness, FEATURE_LEVEL_8);
    make_letters(1);
    copy(LETTER(0), STATUS_OK);
    copy(LETTER(0), STATUS_OK);
}

TEST(of_two_skips_one_resets_the_group)
{
    make_letters(3);
    ask_commit("G", "T", "1");
    expect(STATUS_OK);
    ask_skip("1");
    ask_skip("1");
    expect(STATUS_OK);
    expect(STATUS_STALE);
    assert_int_equal(offset_of("G", "T"), 2);
}

TEST(a_skip_does_not_rewind_a_group_that_has_just_gone_on)
{
    make_letters(4);
    ask_commit("G", "T", "1");
    expect(STATUS_OK);
    ask_commit("G", "T", "4");
    ask_skip("1");
    expect(STATUS_OK);
    expect(STATUS_STALE);
    assert_int_equal(offset_of("G", "T"), 4);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, scene_open, scene_close)
    const struct CMUnitTest tests[] = {
        CASE(two_replays_store_one_copy),
        CASE(a_follower_forwards_no_second_copy),
        CASE(a_letter_that_outlasts_its_copy_stays_replayed),
        CASE(a_discard_or_purge_that_comes_first_stops_the_replay),
        CASE(a_replay_that_comes_first_stops_the_discard),
        CASE(a_slower_run_opens_no_letter_again),
        CASE(a_letter_of_a_new_topic_is_another_letter),
        CASE(a_copy_that_went_with_its_topic_does_not_count),
        CASE(a_consumer_can_send_a_replayed_copy_back),
        CASE(two_resends_store_one_copy_for_each_group),
        CASE(a_name_that_is_no_letter_guards_only_against_itself),
        cmocka_unit_test_setup_teardown(below_its_feature_level_a_copy_is_an_ordinary_message,
                                        scene_open_unraised, scene_close),
        CASE(of_two_skips_one_resets_the_group),
        CASE(a_skip_does_not_rewind_a_group_that_has_just_gone_on),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
