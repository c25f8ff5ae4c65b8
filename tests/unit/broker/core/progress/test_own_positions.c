/* A consumer's position moves its own consumer group, and no other. */
#include "broker/core/progress/reverts.h"
#include "common/remoting/codes.h"
#include "common/remoting/extension.h"
#include "common/remoting/response_status.h"
#include "tests/support/broker_expect.h"

#include <stdio.h>
#include <unistd.h>

enum { SUSPENDS = 2, FILTERS = 4, LITE = 16, FAR = 1000000, NUMBER_SIZE = 24 };

struct consumer {
    struct harness_pipe *pipe;
    const char *group;
    int flags;
};

static struct harness *harness;
static struct harness_replica *leader;
static struct harness_pipe *producer;
static struct consumer own;
static struct consumer other;

/* Skips the notices to the group's members. */
static struct command response(struct harness_pipe *pipe, int32_t code)
{
    struct command command;
    harness_commit(harness);
    do {
        assert_true(harness_receive(pipe, &command));
    } while (!command_is_response(&command));
    assert_int_equal(command.code, code);
    return command;
}

static void produce(const char *topic, int count)
{
    for (int i = 0; i < count; i++) {
        send_message(producer, 1, topic, "", slice_text("body"));
        response(producer, RESPONSE_SUCCESS);
    }
}

static struct consumer join(struct harness_replica *replica, const char *group, const char *type)
{
    const struct consumer consumer = {harness_connect(replica, 5001), group, SUSPENDS | FILTERS};
    struct buf body = {};
    buf_printf(&body,
               "{\"clientID\":\"%s\",\"consumerDataSet\":[{\"groupName\":\"%s\",\"consumeType\":"
               "\"%s\",\"messageModel\":\"CLUSTERING\",\"subscriptionDataSet\":"
               "[{\"topic\":\"T\",\"subString\":\"*\",\"subVersion\":1}]}]}",
               group, group, type);
    harness_send(consumer.pipe, REQUEST_HEART_BEAT, 1, 0, buf_slice(&body), NULL);
    response(consumer.pipe, RESPONSE_SUCCESS);
    buf_close(&body);
    return consumer;
}

static void send_commit(struct consumer consumer, const char *topic, int offset)
{
    char number[NUMBER_SIZE];
    (void)snprintf(number, sizeof number, "%d", offset);
    harness_send(consumer.pipe, REQUEST_UPDATE_CONSUMER_OFFSET, 1, COMMAND_FLAG_ONEWAY, NO_BODY,
                 "consumerGroup", consumer.group, "topic", topic, "queueId", "0", "commitOffset",
                 number, NULL);
}

static void commit(struct consumer consumer, const char *topic, int offset)
{
    send_commit(consumer, topic, offset);
    harness_commit(harness);
}

static void send_pull_at(struct consumer consumer, const char *topic, int offset)
{
    char number[NUMBER_SIZE];
    char flags[NUMBER_SIZE];
    (void)snprintf(number, sizeof number, "%d", offset);
    (void)snprintf(flags, sizeof flags, "%d", consumer.flags);
    harness_send(consumer.pipe, REQUEST_PULL_MESSAGE, 1, 0, NO_BODY, "consumerGroup",
                 consumer.group, "topic", topic, "queueId", "0", "queueOffset", number,
                 "maxMsgNums", "32", "sysFlag", flags, "suspendTimeoutMillis", "15000",
                 "subscription", "*", "expressionType", "TAG", NULL);
}

/* Returns the offset at which the consumer is to go on. */
static int64_t pull(struct consumer consumer, const char *topic, int offset, int32_t code)
{
    send_pull_at(consumer, topic, offset);
    const struct command command = response(consumer.pipe, code);
    return expect_field(&command, "nextBeginOffset");
}

static int64_t stored(struct consumer consumer, const char *topic)
{
    int64_t offset = -1;
    (void)machine_offset_find(leader->machine, slice_text(consumer.group), slice_text(topic), 0,
                              &offset);
    return offset;
}

/* T and U have 10 messages, and both groups have committed 4 of each. */
static int setup(void **state)
{
    (void)state;
    harness = harness_new(2);
    leader = harness_leader(harness);
    harness_raise_level(harness);
    harness_link(&harness->replicas[1]);
    producer = harness_connect(leader, 5000);
    produce("T", 10);
    produce("U", 10);
    own = join(leader, "Own", "CONSUME_PASSIVELY");
    other = join(leader, "Other", "CONSUME_PASSIVELY");
    commit(own, "T", 4);
    commit(own, "U", 4);
    commit(other, "T", 4);
    commit(other, "U", 4);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    harness_disconnect(other.pipe);
    harness_disconnect(own.pipe);
    harness_disconnect(producer);
    harness_free(harness);
    return 0;
}

/* --- Beyond the end ------------------------------------------------------------------------- */

static void a_commit_beyond_the_end_sets_no_other_group_back(void **state)
{
    (void)state;
    commit(own, "T", FAR);
    assert_int_equal(pull(other, "T", 8, RESPONSE_SUCCESS), 10);
    assert_int_equal(pull(other, "U", 8, RESPONSE_SUCCESS), 10);
}

static void a_pull_beyond_the_end_holds_no_other_group_up(void **state)
{
    (void)state;
    send_pull_at(own, "T", FAR);
    send_commit(other, "U", 6);
    assert_int_equal(pull(other, "U", 8, RESPONSE_SUCCESS), 10);
    assert_int_equal(stored(other, "U"), 6);
}

static void a_witness_counts_right_after_it(void **state)
{
    (void)state;
    commit(own, "T", FAR);
    harness_advance(harness, 100);
    uint64_t witnessed_ms = broker_now_ms(&leader->broker);
    revert_note(&leader->broker, "a nameserver");
    harness_commit(harness);
    assert_true(machine_group_fork(leader->machine).time_ms >= witnessed_ms);
    assert_int_equal(pull(other, "U", 8, RESPONSE_PULL_OFFSET_MOVED), 4);
}

/* As after a revert: new messages have passed its position in U, and then pass it in T. */
static void its_own_group_skips_nothing_in_any_queue(void **state)
{
    (void)state;
    commit(own, "T", 12);
    produce("T", 5);
    commit(own, "T", 12);
    commit(own, "U", 8);
    assert_int_equal(pull(own, "T", 12, RESPONSE_PULL_OFFSET_MOVED), 4);
    assert_int_equal(pull(own, "U", 8, RESPONSE_PULL_OFFSET_MOVED), 4);
    assert_int_equal(pull(own, "U", 4, RESPONSE_SUCCESS), 10);
    commit(own, "U", 8);
    assert_int_equal(stored(own, "U"), 8);
}

static void nor_does_a_lite_consumer(void **state)
{
    (void)state;
    struct consumer lite = join(leader, "Lite", "CONSUME_ACTIVELY");
    lite.flags |= LITE;
    commit(lite, "T", 4);
    send_pull_at(lite, "T", 12);
    response(lite.pipe, RESPONSE_SYSTEM_BUSY);
    produce("T", 5);
    assert_int_equal(pull(lite, "T", 12, RESPONSE_PULL_OFFSET_MOVED), 4);
    assert_int_equal(pull(lite, "T", 4, RESPONSE_SUCCESS), 15);
    commit(lite, "T", 12); // Its timer repeats the old position.
    assert_int_equal(stored(lite, "T"), 4);
    harness_disconnect(lite.pipe);
}

static void nor_does_a_group_that_is_newer_than_the_snapshots(void **state)
{
    (void)state;
    leader->broker.restarted_ms = harness->now_ms;
    const struct consumer newer = join(leader, "Newer", "CONSUME_PASSIVELY");
    commit(newer, "T", 12);
    commit(newer, "U", 12);
    produce("T", 5);
    produce("U", 5);
    assert_int_equal(pull(newer, "T", 12, RESPONSE_PULL_OFFSET_MOVED), 10);
    assert_int_equal(pull(newer, "U", 12, RESPONSE_PULL_OFFSET_MOVED), 10);
    harness_disconnect(newer.pipe);
}

static void a_queue_without_a_stored_offset_is_not_read_from_its_start(void **state)
{
    (void)state;
    produce("V", 10);
    commit(own, "T", FAR);
    assert_int_equal(pull(own, "V", 8, RESPONSE_SUCCESS), 10);
}

static void the_correction_also_works_in_the_week_after_a_fork(void **state)
{
    (void)state;
    revert_note(&leader->broker, "a nameserver");
    harness_commit(harness);
    assert_int_equal(pull(own, "T", 4, RESPONSE_SUCCESS), 10);
    harness_advance(harness, 100);
    commit(own, "T", 12);
    assert_int_equal(pull(own, "T", 12, RESPONSE_PULL_OFFSET_MOVED), 4);
    assert_int_equal(pull(own, "T", 4, RESPONSE_SUCCESS), 10);
}

static void the_operator_is_warned_once(void **state)
{
    (void)state;
    char text[1024] = "";
    FILE *out = tmpfile();
    assert_non_null(out);
    log_init(&leader->log, out, LOG_WARN, "harness");
    commit(own, "T", FAR);
    commit(own, "T", FAR);
    log_init(&leader->log, stderr, LOG_ERROR, "harness");
    assert_true(pread(fileno(out), text, sizeof text - 1, 0) > 0);
    assert_int_equal(fclose(out), 0);
    const char *advice = strstr(text, "cluster accept-revert");
    assert_non_null(advice);
    assert_null(strstr(advice + 1, "cluster accept-revert"));
    assert_non_null(strstr(text, "Own"));
}

static void an_offset_in_a_missing_topic_casts_doubt_only_on_its_group(void **state)
{
    (void)state;
    send_pull_at(own, "V", 8);
    response(own.pipe, RESPONSE_TOPIC_NOT_EXIST);
    produce("V", 10);
    assert_int_equal(pull(other, "V", 8, RESPONSE_SUCCESS), 10);
    assert_int_equal(pull(own, "V", 8, RESPONSE_PULL_OFFSET_MOVED), 0);
}

static bool is_reported(void)
{
    harness_send(producer, REQUEST_RAFTMQ_STATUS, 1, 0, NO_BODY, FIELD_APPLICATIONS, "true", NULL);
    return slice_contains(response(producer, RESPONSE_SUCCESS).body, "consumer-beyond-end");
}

static void a_finding_asks_about_a_revert_until_an_operator_accepts_it(void **state)
{
    (void)state;
    assert_false(is_reported());
    commit(own, "T", FAR);
    harness_advance(harness, 5 * 60000);
    assert_true(is_reported());
    harness_send(producer, REQUEST_RAFTMQ_ACCEPT_REVERT, 1, 0, NO_BODY, NULL);
    response(producer, RESPONSE_SUCCESS);
    assert_false(is_reported());
}

/* --- Rewinds -------------------------------------------------------------------------------- */

static void a_push_consumer_rewinds_at_any_replica(void **state)
{
    (void)state;
    for (size_t i = 0; i < harness->replica_count; i++) {
        const struct consumer push = join(&harness->replicas[i], "Push", "CONSUME_PASSIVELY");
        commit(push, "T", 10);
        commit(push, "T", 2);
        assert_int_equal(stored(push, "T"), 2);
        // The last of these counts, although none is applied when the next arrives.
        send_commit(push, "T", 10);
        commit(push, "T", 3);
        assert_int_equal(stored(push, "T"), 3);
        send_commit(push, "T", 1);
        commit(push, "T", 3);
        assert_int_equal(stored(push, "T"), 3);
        harness_disconnect(push.pipe);
    }
}

static void send_pull_after(struct consumer consumer, const char *offset, const char *consumed)
{
    harness_send(consumer.pipe, REQUEST_PULL_MESSAGE, 1, 0, NO_BODY, "consumerGroup",
                 consumer.group, "topic", "T", "queueId", "0", "queueOffset", offset,
                 "commitOffset", consumed, "maxMsgNums", "32", "sysFlag", "6",
                 "suspendTimeoutMillis", "15000", "subscription", "*", "expressionType", "TAG",
                 NULL);
}

/* Its listener hangs, and it has prefetched to the end, where the operator then puts its group. */
static void a_stuck_consumer_does_not_undo_a_reset_to_the_end(void **state)
{
    (void)state;
    static const char *const stuck_at[] = {"0", "4"};
    for (int i = 0; i < 2; i++) {
        harness_send(producer, REQUEST_INVOKE_BROKER_TO_RESET_OFFSET, 1, 0, NO_BODY, "group", "Own",
                     "topic", "T", "timestamp", "-1", "isForce", "true", NULL);
        response(producer, RESPONSE_SUCCESS);
        send_pull_after(own, "10", stuck_at[i]);
        const struct command moved = response(own.pipe, RESPONSE_PULL_OFFSET_MOVED);
        assert_int_equal(expect_field(&moved, "nextBeginOffset"), 10);
        size_t entries = harness->entry_count;
        commit(own, "T", 4 * i);
        assert_int_equal(stored(own, "T"), 10);
        assert_int_equal(harness->entry_count, entries);
    }
    produce("T", 1);
    send_pull_after(own, "10", "10");
    response(own.pipe, RESPONSE_SUCCESS);
    commit(own, "T", 11);
    assert_int_equal(stored(own, "T"), 11);
}

/* It follows OFFSET_MOVED with its next offset alone, so it would be moved for ever. */
static void a_cpp_consumer_goes_on_at_the_target_with_its_old_commit(void **state)
{
    (void)state;
    own.pipe->channel->language = LANGUAGE_CPP;
    harness_send(producer, REQUEST_INVOKE_BROKER_TO_RESET_OFFSET, 1, 0, NO_BODY, "group", "Own",
                 "topic", "T", "timestamp", "-1", "isForce", "true", NULL);
    response(producer, RESPONSE_SUCCESS);
    produce("T", 1);
    send_pull_after(own, "6", "4");
    response(own.pipe, RESPONSE_PULL_OFFSET_MOVED);
    send_pull_after(own, "10", "4");
    response(own.pipe, RESPONSE_SUCCESS);
}

static void a_periodic_commit_of_what_a_pull_has_stored_is_not_logged(void **state)
{
    (void)state;
    harness_send(own.pipe, REQUEST_PULL_MESSAGE, 1, 0, NO_BODY, "consumerGroup", "Own", "topic",
                 "T", "queueId", "0", "queueOffset", "8", "commitOffset", "8", "maxMsgNums", "32",
                 "sysFlag", "5", "subscription", "*", "expressionType", "TAG", NULL);
    response(own.pipe, RESPONSE_SUCCESS);
    harness_advance(harness, 1000);
    assert_int_equal(stored(own, "T"), 8);
    size_t entries = harness->entry_count;
    commit(own, "T", 8);
    assert_int_equal(harness->entry_count, entries);
}

static void a_push_consumer_rewinds_in_an_lmq(void **state)
{
    (void)state;
    for (int i = 0; i < 3; i++) {
        send_message(producer, 1, "T", "INNER_MULTI_DISPATCH\001%LMQ%q\002", slice_text("body"));
        response(producer, RESPONSE_SUCCESS);
    }
    commit(own, "%LMQ%q", 3);
    commit(own, "%LMQ%q", 1);
    harness_send(own.pipe, REQUEST_QUERY_CONSUMER_OFFSET, 1, 0, NO_BODY, "consumerGroup", "Own",
                 "topic", "%LMQ%q", "queueId", "0", NULL);
    const struct command command = response(own.pipe, RESPONSE_SUCCESS);
    assert_int_equal(expect_field(&command, "offset"), 1);
}

static void an_idle_push_consumer_logs_nothing_at_any_replica(void **state)
{
    (void)state;
    for (size_t i = 0; i < harness->replica_count; i++) {
        const struct consumer push = join(&harness->replicas[i], "Own", "CONSUME_PASSIVELY");
        size_t entries = harness->entry_count;
        commit(push, "T", 4);
        commit(push, "T", 4);
        assert_int_equal(harness->entry_count, entries);
        harness_disconnect(push.pipe);
    }
}

/* The consumer has moved to the new leader, and its last commit at the old one is still on its
 * way. */
static void a_commit_that_a_failover_delays_does_not_rewind(void **state)
{
    (void)state;
    const struct consumer before = join(&harness->replicas[1], "Own", "CONSUME_PASSIVELY");
    harness->replicas[1].forsaken = true;
    send_commit(before, "T", 6);
    harness->replicas[1].forsaken = false;
    send_commit(own, "T", 9);
    harness_commit(harness);
    assert_int_equal(stored(own, "T"), 9);
    harness_disconnect(before.pipe);
}

/* A push consumer that follows pops starts at the first unacknowledged message, and commits it. */
static void a_commit_of_the_first_popped_message_is_no_rewind(void **state)
{
    (void)state;
    harness_send(other.pipe, REQUEST_POP_MESSAGE, 1, 0, NO_BODY, "consumerGroup", "Own", "topic",
                 "T", "queueId", "0", "maxMsgNums", "3", "invisibleTime", "10000", "pollTime", "0",
                 "bornTime", "1", "initMode", "0", "expType", "TAG", "exp", "*", "order", "false",
                 NULL);
    response(other.pipe, RESPONSE_SUCCESS);
    commit(own, "T", 4);
    assert_int_equal(stored(own, "T"), 7);
    commit(own, "T", 2);
    assert_int_equal(stored(own, "T"), 2);
}

static void a_progress_report_never_rewinds(void **state)
{
    (void)state;
    harness_send(own.pipe, REQUEST_UPDATE_CONSUMER_OFFSET, 1, 0, NO_BODY, "consumerGroup", "Own",
                 "topic", "T", "queueId", "0", "commitOffset", "2", FIELD_PROGRESS, "true", NULL);
    response(own.pipe, RESPONSE_SUCCESS);
    assert_int_equal(stored(own, "T"), 4);
}

/* libraftmq does not repeat a report that has succeeded. */
static void a_replica_that_may_be_behind_confirms_no_progress_beyond_its_end(void **state)
{
    (void)state;
    leader->fresh = false;
    harness_send(own.pipe, REQUEST_UPDATE_CONSUMER_OFFSET, 1, 0, NO_BODY, "consumerGroup", "Own",
                 "topic", "T", "queueId", "0", "commitOffset", "11", FIELD_PROGRESS, "true", NULL);
    response(own.pipe, status_response_code(STATUS_BUSY));
    assert_int_equal(stored(own, "T"), 4);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_commit_beyond_the_end_sets_no_other_group_back),
        TEST(a_pull_beyond_the_end_holds_no_other_group_up),
        TEST(a_witness_counts_right_after_it),
        TEST(its_own_group_skips_nothing_in_any_queue),
        TEST(nor_does_a_lite_consumer),
        TEST(nor_does_a_group_that_is_newer_than_the_snapshots),
        TEST(a_queue_without_a_stored_offset_is_not_read_from_its_start),
        TEST(the_correction_also_works_in_the_week_after_a_fork),
        TEST(the_operator_is_warned_once),
        TEST(an_offset_in_a_missing_topic_casts_doubt_only_on_its_group),
        TEST(a_push_consumer_rewinds_at_any_replica),
        TEST(a_stuck_consumer_does_not_undo_a_reset_to_the_end),
        TEST(a_cpp_consumer_goes_on_at_the_target_with_its_old_commit),
        TEST(a_periodic_commit_of_what_a_pull_has_stored_is_not_logged),
        TEST(a_push_consumer_rewinds_in_an_lmq),
        TEST(a_finding_asks_about_a_revert_until_an_operator_accepts_it),
        TEST(an_idle_push_consumer_logs_nothing_at_any_replica),
        TEST(a_commit_that_a_failover_delays_does_not_rewind),
        TEST(a_commit_of_the_first_popped_message_is_no_rewind),
        TEST(a_progress_report_never_rewinds),
        TEST(a_replica_that_may_be_behind_confirms_no_progress_beyond_its_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
