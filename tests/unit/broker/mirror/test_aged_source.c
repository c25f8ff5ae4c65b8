/* A source with a past, and a target that loses things: the cut-over carries all, or refuses. */
#include "broker/features/mirror/engine/links/reader.h"
#include "common/remoting/names.h"
#include "tests/unit/broker/mirror/cutover_steps.h"

#define CHECKED ";TRANSACTION_CHECK_TIMES=1"
#define TIMER "REAL_TOPIC=T;REAL_QID=0;TIMER_OUT_MS=2000000000;UNIQ_KEY=y"
#define DUE "TIMER_OUT_MS=5000;UNIQ_KEY=z"

/* --- The target --------------------------------------------------------------------------- */

static void test_refuses_while_the_target_has_no_room(void **state)
{
    struct world *world = *state;
    world->no_room = "the disk is 86 % full";
    expect_refusal(world, "86 % full");
    assert_int_equal(world->config_writes, 0);
}

static void test_refuses_if_the_target_has_deleted_what_the_source_serves(void **state)
{
    struct world *world = *state;
    fill(world, "T", 10, "unread");
    world_run(world, 1000);
    store_queue(&world->home, "T", 0)->first = 6;
    expect_refusal(world, "lacks");
    // Its retention by age may delete them, unless a consumer group has yet to read them.
    world->expired_ms = WORLD_WALL_MS + 2000;
    world_set_offset(world, "T@Slow", 5);
    expect_refusal(world, "Slow");
    world_set_offset(world, "T@Slow", 6);
    expect_carried(world, "");
}

static void test_refuses_a_gap_in_the_targets_history(void **state)
{
    struct world *world = *state;
    fill(world, "T", 10, "unread");
    world_run(world, 1000);
    store_queue(&world->home, "T", 0)->first = 6;
    store_queue(&world->home, "T", 0)->gap = true;
    expect_refusal(world, "lacks");
    assert_int_equal(world->config_writes, 0);
}

static void test_reads_the_messages_back(void **state)
{
    struct world *world = *state;
    fill(world, "T", 10, "m");
    world_run(world, 1000);
    store_queue(&world->home, "T", 0)->messages.data[MESSAGE_AT_BORN_TIME] ^= 1;
    expect_refusal(world, "queue 0 of T differs");
}

static void lose_one_thing(struct world *world, const struct command *request, bool to_source)
{
    const char *what = world->argument;
    const char *key;
    json_t *row;
    (void)request;
    (void)to_source;
    if (world->phase != MIRROR_VERIFYING) {
        return;
    }
    json_object_foreach(world->carried, key, row)
    {
        if (slice_equals_text(json_get_text(row, "id"), what)) {
            json_object_set_new(row, "lost", json_true());
        }
    }
    json_object_del(world->home_offsets, what);
    if (strcmp(what, "pops") == 0) {
        json_array_clear(world->pops);
    }
}

static void test_reads_back_what_waits(void **state)
{
    static char losses[][8] = {"open", "timer", "T@W", "pops"};
    struct world *world = *state;
    world_add_pending(world);
    world->before = lose_one_thing;
    for (size_t i = 0; i < sizeof losses / sizeof losses[0]; i++) {
        world->argument = losses[i];
        expect_refusal(world, "would not serve");
    }
    world->before = NULL;
    expect_carried(world, WORLD_PENDING);
}

static void drop_users(struct world *world, const struct command *request, bool to_source)
{
    if (!to_source && request->code == REQUEST_AUTH_LIST_USER) {
        json_object_del(world->home_users, "shop");
    }
}

static void test_reads_the_users_back(void **state)
{
    struct world *world = *state;
    world->before = drop_users;
    expect_refusal(world, "user shop");
    world->before = NULL;
    world_run(world, 4000);
    json_object_set_new(json_object_get(world->home_users, "shop"), "password", json_string("old"));
    expect_carried(world, "");
    assert_true(slice_equals_text(
        json_get_text(json_object_get(world->home_users, "shop"), "password"), "p"));
}

/* --- Message objects that were sent again, all within one millisecond --------------------- */

static void test_a_half_message_that_was_sent_again_after_its_rollback(void **state)
{
    struct world *world = *state;
    world_store(world, TOPIC_HALF, 0, HALF, "half");
    world_store(world, TOPIC_HALF_OP, 0, "TAGS=d", "0,");
    world_store(world, TOPIC_HALF, 0, HALF, "half");
    world_store(world, TOPIC_HALF, 0, HALF CHECKED, "half");
    world_set_offset(world, TOPIC_HALF "@CID_RMQ_SYS_TRANS", 2);
    expect_carried(world, "x");
    assert_non_null(json_object_get(world->carried, "3000"));
}

static void end_the_first(struct world *world, const struct command *request, bool to_source)
{
    if (to_source && writes(request, "timerStopEnqueue=true") && world->argument == NULL) {
        world_store(world, TOPIC_HALF_OP, 0, "TAGS=d", "0,");
    } else if (to_source && writes(request, "timerStopEnqueue=true")) {
        world_store(world, TOPIC_CHECK_MAX, 0, HALF, "half");
        world_set_offset(world, TOPIC_HALF "@CID_RMQ_SYS_TRANS", 1);
    }
}

static void test_the_rollback_is_noted_after_both_were_carried(void **state)
{
    struct world *world = *state;
    world_store(world, TOPIC_HALF, 0, HALF, "half");
    world_store(world, TOPIC_HALF, 0, HALF, "half");
    world->before = end_the_first;
    expect_carried(world, "x");
    assert_non_null(json_object_get(world->carried, "2000"));
}

static void test_a_half_message_expires_after_it_was_carried(void **state)
{
    struct world *world = *state;
    world_store(world, TOPIC_HALF, 0, HALF, "half");
    world->before = end_the_first;
    world->argument = world;
    expect_carried(world, "x");
}

static void test_equal_timers_are_as_many_as_were_sent(void **state)
{
    struct world *world = *state;
    for (int i = 0; i < 3; i++) {
        world_store(world, TOPIC_TIMER, 0, TIMER, "t");
        world_store(world, TOPIC_TIMER, 0, "REAL_TOPIC=T;REAL_QID=0;" DUE, "t");
    }
    world_store(world, TOPIC_TIMER, 0, TIMER ";TIMER_ROLL_TIMES=1", "t");
    world_store(world, TOPIC_TIMER, 0, TIMER ";TIMER_ROLL_TIMES=1", "t");
    world_store(world, "T", 0, DUE, "t");
    world->wheel_ms = 5000;
    world->wheel_offset = 100;
    expect_carried(world, "y y y z z");
}

/* --- Retention at a 4.9 source ------------------------------------------------------------ */

static void test_expired_messages_behind_a_stale_beginning(void **state)
{
    static const char *const topics[] = {"T", "Partly", "Hidden", "HiddenPartly"};
    struct world *world = *state;
    for (size_t i = 0; i < 4; i++) {
        json_object_set_new(world->topics, topics[i], json_integer(1));
        fill(world, topics[i], 50, "old");
        store_queue(&world->source, topics[i], 0)->expired = i % 2 == 0 ? 50 : 35;
        store_queue(&world->source, topics[i], 0)->indexed = 30;
        store_queue(&world->source, topics[i], 0)->unpullable = i >= 2;
    }
    for (int i = 0; i < 20; i++) {
        world_store(world, TOPIC_HALF_OP, 0, "TAGS=d", "0");
        world_store(world, TOPIC_SCHEDULE, 0, "REAL_TOPIC=T;REAL_QID=0;UNIQ_KEY=old", "level");
    }
    store_queue(&world->source, TOPIC_HALF_OP, 0)->unpullable = true;
    store_queue(&world->source, TOPIC_HALF_OP, 0)->expired = 20;
    store_queue(&world->source, TOPIC_SCHEDULE, 0)->expired = 20;
    expect_carried(world, "");
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(store_queue(&world->home, topics[i], 0)->first, i % 2 == 0 ? 50 : 35);
        assert_int_equal(store_queue(&world->home, topics[i], 0)->next, 50);
    }
    assert_int_equal(world->gap_messages, 0);
}

static void test_another_message_stands_in_for_the_first_of_the_commit_log(void **state)
{
    struct world *world = *state;
    fill(world, "T", 50, "m");
    store_queue(&world->source, "T", 0)->expired = 35;
    store_queue(&world->source, "T", 0)->began_log = true;
    expect_carried(world, "");
    assert_int_equal(store_queue(&world->home, "T", 0)->first, 35);
}

static void test_each_way_to_expire_keeps_the_live_messages(void **state)
{
    static const int64_t expiries[] = {1, 31, 50};
    (void)state;
    for (size_t i = 0; i < sizeof expiries / sizeof expiries[0] * 16; i++) {
        struct world *world = world_new();
        struct fake_queue *queue = store_queue(&world->source, "T", 0);
        fill(world, "T", 50, "m");
        queue->expired = expiries[i / 16];
        queue->unpullable = (i & 1) != 0;
        queue->unlisted = (i & 2) != 0;
        queue->indexed = (i & 4) != 0 && queue->expired >= 30 ? 30 : 0;
        queue->began_log = (i & 8) != 0;
        world_run(world, 11000);
        fill(world, "T", (int)(i % 3), "later");
        expect_carried(world, "");
        assert_int_equal(store_queue(&world->home, "T", 0)->first, queue->expired);
        assert_int_equal(store_queue(&world->home, "T", 0)->next, queue->next);
        world_free(world);
    }
}

static void test_expired_messages_of_queues_that_cannot_be_pulled(void **state)
{
    struct world *world = *state;
    world_store(world, TOPIC_HALF, 0, HALF, "half");
    world_store(world, TOPIC_HALF, 0, HALF CHECKED, "half");
    world_set_offset(world, TOPIC_HALF "@CID_RMQ_SYS_TRANS", 1);
    for (int i = 0; i < 20; i++) {
        world_store(world, TOPIC_HALF_OP, 0, "TAGS=d", "7");
        world_store(world, "T", 0, "", "partly");
        world_store(world, "T", 1, "", "all");
    }
    struct fake_queue *const queues[] = {store_queue(&world->source, TOPIC_HALF_OP, 0),
                                         store_queue(&world->source, "T", 0),
                                         store_queue(&world->source, "T", 1)};
    for (size_t i = 0; i < 3; i++) {
        queues[i]->unpullable = true;
        queues[i]->first = queues[i]->expired = i < 2 ? 15 : 20;
    }
    expect_carried(world, "x");
    assert_int_equal(store_queue(&world->home, "T", 0)->first, 15);
    assert_int_equal(store_queue(&world->home, "T", 1)->next, 20);
}

static void test_messages_expire_after_they_were_copied(void **state)
{
    struct world *world = *state;
    fill(world, "T", 30, "old");
    world_run(world, 1000);
    fill(world, "T", 30, "old");
    store_queue(&world->source, "T", 0)->expired = 50;
    world_run(world, 1000);
    assert_int_equal(world->gap_messages, 20);
    store_queue(&world->source, "T", 0)->expired = 60;
    world->failover = true;
    expect_carried(world, "");
}

static void test_a_hole_does_not_pass_for_retention(void **state)
{
    struct world *world = *state;
    fill(world, "T", 10, "kept");
    store_queue(&world->source, "T", 0)->hole = 5;
    world_run(world, 3000);
    assert_int_equal(store_queue(&world->home, "T", 0)->first, 0);
    assert_true(reports(world, "problems", "cannot read queue 0 of T"));
}

/* --- Topics and brokers that change ------------------------------------------------------- */

static void make_anew(struct world *world, int count)
{
    struct fake_queue *queue = store_queue(&world->source, "T", 0);
    queue->next = 0;
    buf_clear(&queue->messages);
    fill(world, "T", count, "new");
    world->topic_version += 2;
}

static void expect_lasting_alarm(struct world *world)
{
    world_run(world, 8000);
    assert_true(reports(world, "problems", "to copy it again"));
    world->failover = true;
    for (int i = 0; i < 100; i++) {
        world_run(world, 100);
        assert_true(reports(world, "problems", "to copy it again"));
    }
    expect_refusal(world, "queue 0 of T");

    struct fake_queue *own = store_queue(&world->home, "T", 0);
    json_object_del(world->home_topics, "T");
    own->next = 0;
    own->checksum = 0;
    buf_clear(&own->messages);
    world_run(world, 15000);
    assert_true(world_queues_equal(world, "T", 0));
    assert_true(reports(world, "problems", "[]"));
}

static void test_a_topic_is_made_anew_between_two_looks(void **state)
{
    struct world *world = *state;
    fill(world, "T", 20, "old");
    world_run(world, 1000);
    make_anew(world, 50);
    expect_lasting_alarm(world);
}

static void test_a_topic_is_made_anew_while_nobody_copies(void **state)
{
    struct world *world = *state;
    fill(world, "T", 20, "old");
    world_run(world, 1000);
    world->phase = MIRROR_STOPPED;
    world_run(world, 1000);
    make_anew(world, 50);
    world->phase = MIRROR_COPYING;
    world_run(world, 1000);
    assert_int_equal(store_queue(&world->home, "T", 0)->next, 20);
    expect_lasting_alarm(world);
}

static void test_a_shorter_topic_that_cannot_be_pulled_is_made_anew(void **state)
{
    struct world *world = *state;
    store_queue(&world->source, "T", 0)->unpullable = true;
    fill(world, "T", 20, "old");
    world_run(world, 11000); // Only a sweep finds its messages.
    make_anew(world, 19);
    expect_lasting_alarm(world);
}

static void make_anew_late(struct world *world, const struct command *request, bool to_source)
{
    if (to_source && writes(request, "startAcceptSendRequestTimeStamp=4")) {
        make_anew(world, 20);
    }
}

static void test_a_topic_is_made_anew_after_it_was_compared(void **state)
{
    struct world *world = *state;
    fill(world, "T", 20, "old");
    world->before = make_anew_late;
    expect_refusal(world, "queue 0 of T");
}

static void test_a_deleted_group_keeps_only_the_offsets_that_the_source_keeps(void **state)
{
    struct world *world = *state;
    fill(world, "T", 10, "m");
    world_set_offset(world, "T@W", 7);
    world_run(world, 4000);
    world->no_groups = true;
    world_run(world, 4000);
    assert_int_equal(json_get_i64(world->home_offsets, "T@W", -1), 7);
    world->no_groups = false;
    world_run(world, 4000);
    world->no_groups = true;
    json_object_del(world->offsets, "T@W");
    world_run(world, 4000);
    assert_null(json_object_get(world->home_offsets, "T@W"));
    expect_carried(world, "");
}

static void test_a_group_is_made_anew_while_nobody_copies(void **state)
{
    struct world *world = *state;
    fill(world, "T", 10, "m");
    world_set_offset(world, "T@W", 7);
    world_set_offset(world, "T@Other", 3);
    world_run(world, 1000);
    world->phase = MIRROR_STOPPED;
    world_run(world, 1000);
    json_object_del(world->offsets, "T@W");
    world->phase = MIRROR_COPYING;
    expect_refusal(world, "raftmq group delete -b broker-a W");
    assert_int_equal(world->config_writes, 0);
    json_object_del(world->home_offsets, "T@W");
    // Those of a topic that is no longer copied stay with it.
    json_object_set_new(world->home_offsets, "Deleted@W", json_integer(1));
    expect_carried(world, "");
}

static void drop_offset_late(struct world *world, const struct command *request, bool to_source)
{
    if (to_source && writes(request, "startAcceptSendRequestTimeStamp=4")) {
        json_object_del(world->offsets, "T@W");
    }
}

static void test_a_group_is_made_anew_during_the_cut_over(void **state)
{
    struct world *world = *state;
    fill(world, "T", 10, "m");
    world_set_offset(world, "T@W", 7);
    world->before = drop_offset_late;
    expect_refusal(world, "raftmq group delete -b broker-a W");
}

static void test_what_waits_for_a_removed_queue_goes_to_another(void **state)
{
#define REMOVED "REAL_TOPIC=T;REAL_QID=7;UNIQ_KEY="
    struct world *world = *state;
    const char *key;
    json_t *row;
    world_store(world, TOPIC_HALF, 0, REMOVED "half;PGROUP=P", "m");
    world_store(world, TOPIC_TIMER, 0, REMOVED "timer;TIMER_OUT_MS=2000000000", "m");
    world_store(world, TOPIC_SCHEDULE, 0, REMOVED "level", "m");
    world_store(world, TOPIC_SCHEDULE, 0, "REAL_TOPIC=Deleted;REAL_QID=0", "m");
    expect_carried(world, "half level timer");
    json_object_foreach(world->carried, key, row)
    {
        assert_int_equal(json_get_i64(row, "queueId", -1), 0);
    }
    assert_true(reports(world, "withoutTopic", "1"));
}

static void test_a_queue_that_is_only_read(void **state)
{
    struct world *world = *state;
    store_queue(&world->source, "T", 1)->unlisted = true;
    world_store(world, "T", 1, "", "unread");
    expect_carried(world, "");
    assert_true(world_queues_equal(world, "T", 1));
}

static void test_reports_a_broker_that_was_added(void **state)
{
    struct world *world = *state;
    world_run(world, 1000);
    world->other_broker = "broker-b";
    world->failover = true;
    world_run(world, 3000);
    assert_true(reports(world, "addedBrokers", "broker-b"));
    cut_over(world);
    world->other_broker = "broker-c";
    world_run(world, 5000);
    assert_true(reports(world, "addedBrokers", "broker-c"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_refuses_while_the_target_has_no_room),
        TEST(test_refuses_if_the_target_has_deleted_what_the_source_serves),
        TEST(test_refuses_a_gap_in_the_targets_history),
        TEST(test_reads_the_messages_back),
        TEST(test_reads_back_what_waits),
        TEST(test_reads_the_users_back),
        TEST(test_a_half_message_that_was_sent_again_after_its_rollback),
        TEST(test_the_rollback_is_noted_after_both_were_carried),
        TEST(test_a_half_message_expires_after_it_was_carried),
        TEST(test_equal_timers_are_as_many_as_were_sent),
        TEST(test_expired_messages_behind_a_stale_beginning),
        TEST(test_another_message_stands_in_for_the_first_of_the_commit_log),
        cmocka_unit_test(test_each_way_to_expire_keeps_the_live_messages),
        TEST(test_expired_messages_of_queues_that_cannot_be_pulled),
        TEST(test_messages_expire_after_they_were_copied),
        TEST(test_a_hole_does_not_pass_for_retention),
        TEST(test_a_topic_is_made_anew_between_two_looks),
        TEST(test_a_topic_is_made_anew_while_nobody_copies),
        TEST(test_a_shorter_topic_that_cannot_be_pulled_is_made_anew),
        TEST(test_a_topic_is_made_anew_after_it_was_compared),
        TEST(test_a_deleted_group_keeps_only_the_offsets_that_the_source_keeps),
        TEST(test_a_group_is_made_anew_while_nobody_copies),
        TEST(test_a_group_is_made_anew_during_the_cut_over),
        TEST(test_what_waits_for_a_removed_queue_goes_to_another),
        TEST(test_a_queue_that_is_only_read),
        TEST(test_reports_a_broker_that_was_added),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
