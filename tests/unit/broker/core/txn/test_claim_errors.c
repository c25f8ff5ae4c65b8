/* A claim that meets an error waits, and ends in one delivery once the error is over. */
#include "tests/support/read_outage.h"
#include "tests/support/test.h"
#include "tests/unit/broker/core/txn/twin_fixture.h"

enum { RETRIED_MS = 10000 };

static void assert_claim_waits(void)
{
    int64_t before = visible(&twins.own);
    send_check_commit(&twins.own.half);
    twins_advance(RETRIED_MS);
    assert_int_equal(visible(&twins.own), before);
}

static void assert_one_delivery(const char *outcome)
{
    twins_advance(RETRIED_MS);
    assert_int_equal(visible(&twins.own) + visible(&twins.other), 1);
    assert_shown(outcome);
    assert_int_equal(count_contradicted(), 0);
}

static void claim_during_outage(const struct side *side, enum read_outage outage)
{
    read_outage_begin(side->pipe->replica, outage);
    assert_claim_waits();
    read_outage_end();
}

/* At level 2 a commit leaves memory with its outcome; later levels need many further commits. */
static void an_unreadable_store_hides_no_commit(void **state)
{
    (void)state;
    decide_and_forget(&twins.other, "8");
    claim_during_outage(&twins.other, OUTAGE_OF_STORE);
    assert_one_delivery("\"duplicate\":true");
}

static void an_unreadable_store_hides_no_commit_of_the_claimant(void **state)
{
    (void)state;
    decide_and_forget(&twins.own, "8");
    twins.own.half = make_half(twins.own.pipe, "KEY");
    claim_during_outage(&twins.own, OUTAGE_OF_STORE);
    assert_one_delivery("\"duplicate\":true");
}

/* A commit of level 3 has no digest, so the search has to read its message. */
static void an_unreadable_log_hides_no_commit_from_before_an_upgrade(void **state)
{
    (void)state;
    decide_and_forget(&twins.other, "8");
    harness_raise_level(twins.own.harness);
    harness_raise_level(twins.other.harness);
    twins_advance(RETRIED_MS);
    claim_during_outage(&twins.other, OUTAGE_OF_LOG);
    assert_one_delivery("\"duplicate\":true");
}

static void an_unreadable_half_message_is_delivered_later(void **state)
{
    (void)state;
    harness_raise_level(twins.other.harness);
    read_outage_begin(twins.own.pipe->replica, OUTAGE_OF_LOG);
    harness_raise_level(twins.own.harness);
    assert_claim_waits();
    read_outage_end();
    assert_one_delivery("\"state\":\"committed\"");
}

/* A stale route can lead to a broker group that knows nothing of the twin. */
static void another_group_at_the_address_grants_nothing(void **state)
{
    (void)state;
    struct name *name = &twins.other.pipe->replica->group.name;
    assert_true(name_set(name, slice_text("third")));
    assert_claim_waits();
    assert_true(name_set(name, slice_text("other")));
    assert_one_delivery("\"state\":\"committed\"");
}

static void a_full_log_grants_no_claim_and_confirms_no_commit(void **state)
{
    (void)state;
    struct broker *other = &twins.other.pipe->replica->broker;
    other->log_full = true;
    assert_int_equal(end_half(twins.other.pipe, &twins.other.half, "8", "P"),
                     status_response_code(STATUS_DISK_FULL));
    assert_claim_waits();
    other->log_full = false;
    assert_int_equal(end_half(twins.other.pipe, &twins.other.half, "8", "P"), 0);
    assert_one_delivery("\"duplicate\":true");
}

#define TEST(test, setup) cmocka_unit_test_setup_teardown(test, setup, twins_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_unreadable_store_hides_no_commit, twins_setup_level_2),
        TEST(an_unreadable_store_hides_no_commit_of_the_claimant, twins_setup_level_2),
        TEST(an_unreadable_log_hides_no_commit_from_before_an_upgrade, twins_setup_level_3),
        TEST(an_unreadable_half_message_is_delivered_later, twins_setup_level_3),
        TEST(another_group_at_the_address_grants_nothing, twins_setup),
        TEST(a_full_log_grants_no_claim_and_confirms_no_commit, twins_setup),
    };
    return cmocka_run_group_tests_name("claim_errors", tests, NULL, NULL);
}
