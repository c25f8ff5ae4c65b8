/* A recall across two broker groups succeeds only if no copy of its timer can be delivered, and it
 * removes nothing but copies. */
#include "common/remoting/codes.h"
#include "tests/support/broker_expect.h"
#include "tests/support/read_outage.h"
#include "tests/unit/broker/core/txn/twin_fixture.h"

#include <inttypes.h>
#include <stdio.h>

enum { DELAY_MS = 30000, RESPONSE_MS = 6000 };

static char timer[64];   /* The property that delays each message. */
static char handle[512]; /* Of the timer that was stored last. */

static int setup(void **state)
{
    twins_setup(state);
    twins.own.pipe->replica->settings.recall_enabled = true;
    twins.other.pipe->replica->settings.recall_enabled = true;
    snprintf(timer, sizeof timer, "TIMER_DELAY_MS\001%d", DELAY_MS);
    return 0;
}

static int64_t now_ms(void)
{
    return (int64_t)twins.own.harness->now_ms;
}

/* All timers have one key, in the form that a client library generates. */
static void send_timer(struct harness_pipe *pipe, const char *body, int64_t born_ms, int32_t code)
{
    char born[24];
    char properties[128];
    struct slice found;
    snprintf(born, sizeof born, "%" PRId64, born_ms);
    snprintf(properties, sizeof properties,
             "UNIQ_KEY\001AC110002000118B4AAC28B6A0E1F0000\002%s\002", timer);
    harness_send(pipe, 310, 1, 0, slice_text(body), "a", "P", "b", "T", "c", "TBW102", "d", "4",
                 "e", "2", "f", "0", "g", born, "h", "0", "i", properties, NULL);
    harness_commit(pipe->replica->harness);
    struct command response = expect_answer(pipe, 1, code);
    if (code == RESPONSE_SUCCESS) {
        assert_true(command_find(&response, "recallHandle", &found));
        snprintf(handle, sizeof handle, "%.*s", SLICE_ARGS(found));
    }
}

/* The connection closes at once, so its producer may have missed the response. */
static void send_and_close(const struct side *side, const char *body, int64_t born_ms)
{
    struct harness_pipe *pipe = harness_connect(side->pipe->replica, 5002);
    send_timer(pipe, body, born_ms, RESPONSE_SUCCESS);
    harness_disconnect(pipe);
}

static struct command recall(void)
{
    struct command response;
    harness_send(twins.own.pipe, 370, 2, 0, NO_BODY, "topic", "T", "recallHandle", handle, NULL);
    twins_advance(RESPONSE_MS);
    assert_true(harness_receive(twins.own.pipe, &response));
    return response;
}

static void assert_delivered(int64_t own, int64_t other)
{
    twins_advance(DELAY_MS + 1000);
    assert_int_equal(visible(&twins.own), own);
    assert_int_equal(visible(&twins.other), other);
}

static void a_recall_spares_repeats(void **state)
{
    (void)state;
    static const struct {
        const char *body;
        int64_t gap_ms;
        bool copy;
    } cases[] = {{"later", 400, false},
                 {"earlier", -20000, false},
                 {"twin", 20, true},
                 {"twin 2", -20, true}};
    int64_t repeats = 0;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        int64_t born_ms = now_ms() + cases[i].gap_ms;
        if (cases[i].copy) {
            send_and_close(&twins.other, cases[i].body, born_ms);
        } else {
            send_timer(twins.other.pipe, cases[i].body, born_ms, RESPONSE_SUCCESS);
            repeats++;
        }
        send_and_close(&twins.own, cases[i].body, now_ms());
        assert_int_equal(recall().code, RESPONSE_SUCCESS);
        assert_delivered(0, repeats);
    }
}

static void a_timer_that_is_set_again_after_it_fired_can_be_recalled(void **state)
{
    (void)state;
    snprintf(timer, sizeof timer, "TIMER_DELAY_SEC\0013");
    send_and_close(&twins.own, "m", now_ms());
    twins_advance(3100);
    assert_int_equal(visible(&twins.own), 1);
    send_and_close(&twins.own, "m", now_ms());
    assert_int_equal(recall().code, RESPONSE_SUCCESS);
    assert_delivered(1, 0);
}

static void a_recall_fails_if_a_copy_has_fired(void **state)
{
    (void)state;
    int64_t born_ms = now_ms();
    snprintf(timer, sizeof timer, "TIMER_DELAY_SEC\0013");
    send_and_close(&twins.other, "m", born_ms);
    twins_advance(3100);
    assert_int_equal(visible(&twins.other), 1);
    send_and_close(&twins.own, "m", born_ms + 1);
    struct command response = recall();
    assert_int_equal(response.code, status_response_code(STATUS_RECALL_REFUSED));
    assert_true(slice_contains(response.remark, "a copy"));
}

static void deduplicate(const struct side *side)
{
    harness_send(side->pipe, 17, 3, 0, NO_BODY, "topic", "T", "readQueueNums", "4",
                 "writeQueueNums", "4", "perm", "6", "attributes", "+unique.key.window=600", NULL);
    twins_advance(100);
    expect_answer(side->pipe, 3, RESPONSE_SUCCESS);
}

static void a_late_copy_is_rejected(void **state)
{
    (void)state;
    deduplicate(&twins.own);
    deduplicate(&twins.other);
    int64_t born_ms = now_ms();
    snprintf(timer, sizeof timer, "TIMER_DELIVER_MS\001%" PRId64, born_ms + DELAY_MS);
    send_and_close(&twins.own, "m", born_ms - 2);
    send_and_close(&twins.own, "m", born_ms);
    assert_int_equal(recall().code, RESPONSE_SUCCESS);
    send_timer(twins.own.pipe, "m", born_ms - 1, RESPONSE_MESSAGE_ILLEGAL);
    send_timer(twins.other.pipe, "m", born_ms - 1, RESPONSE_MESSAGE_ILLEGAL);
    assert_delivered(0, 0);
    send_timer(twins.other.pipe, "m", born_ms - 1, RESPONSE_MESSAGE_ILLEGAL);
}

static void assert_recall_fails_without_log(const struct side *side)
{
    send_and_close(&twins.other, "m", now_ms());
    send_and_close(&twins.own, "m", now_ms());
    read_outage_begin(side->pipe->replica, OUTAGE_OF_LOG);
    int32_t code = recall().code;
    read_outage_end();
    assert_int_not_equal(code, RESPONSE_SUCCESS);
    assert_int_equal(recall().code, RESPONSE_SUCCESS);
    assert_delivered(0, 0);
}

static void a_recall_fails_while_its_timer_is_unreadable(void **state)
{
    (void)state;
    assert_recall_fails_without_log(&twins.own);
}

static void a_recall_fails_while_a_copy_is_unreadable(void **state)
{
    (void)state;
    assert_recall_fails_without_log(&twins.other);
}

#define TEST(test) cmocka_unit_test_setup_teardown(test, setup, twins_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_recall_spares_repeats),
        TEST(a_timer_that_is_set_again_after_it_fired_can_be_recalled),
        TEST(a_recall_fails_if_a_copy_has_fired),
        TEST(a_late_copy_is_rejected),
        TEST(a_recall_fails_while_its_timer_is_unreadable),
        TEST(a_recall_fails_while_a_copy_is_unreadable),
    };
    return cmocka_run_group_tests_name("recall_copies", tests, NULL, NULL);
}
