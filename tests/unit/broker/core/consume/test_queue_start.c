/* Where a consumer group begins in a queue in which it has no offset. */
#include "common/remoting/codes.h"
#include "tests/support/broker_expect.h"

enum { OLD_MS = 6 * 60 * 1000, SEGMENTS_PER_GIB = 1024 * 1024 * 1024 / SEGMENT_SIZE };

static struct harness *harness;
static struct harness_pipe *client;

static void send_to(const char *queue)
{
    harness_send(client, REQUEST_SEND_MESSAGE_V2, 1, 0, slice_text("m"), "a", "P", "b", "T", "c",
                 "TBW102", "d", "4", "e", queue, "f", "0", "g", "1", "h", "0", "i", "", NULL);
    harness_commit(harness);
    expect_answer(client, 1, RESPONSE_SUCCESS);
}

static void commit(const char *group)
{
    harness_send(client, REQUEST_UPDATE_CONSUMER_OFFSET, 1, 0, NO_BODY, "consumerGroup", group,
                 "topic", "T", "queueId", "0", "commitOffset", "1", NULL);
    harness_advance(harness, 1000);
    expect_answer(client, 1, RESPONSE_SUCCESS);
}

static struct command query(const char *group, int32_t code)
{
    harness_send(client, REQUEST_QUERY_CONSUMER_OFFSET, 1, 0, NO_BODY, "consumerGroup", group,
                 "topic", "T", "queueId", "1", NULL);
    return expect_answer(client, 1, code);
}

static void a_group_skips_nothing_of_a_queue_that_began_while_it_was_away(void **state)
{
    (void)state;
    harness = harness_new(1);
    harness_raise_level(harness);
    client = harness_connect(harness_leader(harness), 5000);
    send_to("0");
    commit("away");
    send_to("1");
    for (int i = 0; i <= SEGMENTS_PER_GIB; i++) {
        harness_next_segment(harness);
        send_to("1");
    }
    harness_advance(harness, OLD_MS);
    commit("later");

    const struct command response = query("away", RESPONSE_SUCCESS);
    assert_int_equal(expect_field(&response, "offset"), 0);
    (void)query("later", RESPONSE_QUERY_NOT_FOUND); // Its client chooses where to begin.
    (void)query("new", RESPONSE_QUERY_NOT_FOUND);
    harness_disconnect(client);
    harness_free(harness);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_group_skips_nothing_of_a_queue_that_began_while_it_was_away),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
