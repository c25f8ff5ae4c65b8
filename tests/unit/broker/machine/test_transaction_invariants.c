/* Each invariant of a transaction holds in a real state, and fails when one field is changed. */
#include "broker/machine/machine_internal.h"
#include "broker/machine/transactions/transaction_invariants.h"
#include "tests/support/expect_broken.h"
#include "tests/support/machine_fixture.h"

static uint64_t culprit;

static const char *check(void)
{
    return transaction_table_invariants(driver.machine, CHECK_ALL_OUTCOMES, &culprit);
}

static const char *check_last_entry(void)
{
    return transaction_table_invariants(driver.machine, CHECK_OUTCOMES_OF_LAST_ENTRY, &culprit);
}

static struct transaction *store_half(void)
{
    entry_put_feature_level(&driver.entry, FEATURE_LEVEL_SUPPORTED);
    driver_apply(&driver);
    uint64_t position = driver_send_half(&driver, "orders", 0, "P", "key").message.position;
    return transaction_index_find_position(&driver.machine->transactions, position);
}

static void a_pending_transaction_has_no_trace_of_a_decision(void **state)
{
    (void)state;
    struct transaction *half = store_half();
    EXPECT_BROKEN(check(), half->visible_offset, 0, "is visible");
    EXPECT_BROKEN(check(), half->claim, CLAIM_LOST, "gave way");
    EXPECT_BROKEN(check(), half->notes.yielded, true, "gave way");
    EXPECT_BROKEN(check(), half->dropped_by_cut, true, "retention dropped");
    EXPECT_BROKEN(check(), half->notes.denied_late, true, "can be late");
    EXPECT_BROKEN(check(), half->settled_by_hand, true, "no decider");
    EXPECT_BROKEN(check(), half->expired_by_age, true, "expiry by age");
    EXPECT_BROKEN(check(), half->resent, true, "is rechecked");
    EXPECT_BROKEN(check(), half->rechecked_ms, UINT64_MAX, "future");
    assert_int_equal(culprit, half->position);
}

static void an_open_transaction_is_indexed_and_counted(void **state)
{
    (void)state;
    struct transaction *half = store_half();
    struct machine *machine = driver.machine;
    EXPECT_BROKEN(check(), half->state, TRANSACTION_EXPIRED, "list of its state");
    EXPECT_BROKEN(check(), half->claim, CLAIM_OPEN, "schedule");
    EXPECT_BROKEN(check(), half->hold.next, NULL, "log segments");
    EXPECT_BROKEN(check(), half->family.next, NULL, "retried send");
    EXPECT_BROKEN(check(), half->outcome.next, &half->outcome, "not among the outcomes");
    EXPECT_BROKEN(check(), half->queue_id, 2, "has its queue");
    EXPECT_BROKEN(check(), half->half_offset, 1, "half offset");
    EXPECT_BROKEN(check(), machine->feature_level, FEATURE_LEVEL_3, "variant");
    EXPECT_BROKEN(check(), machine->meta.counters.pending, 2, "open transactions are counted");
    EXPECT_BROKEN(check(), half->topic, NULL, "without a topic");
    EXPECT_BROKEN(check(), half->delay.ms, 1, "with a delay");
    const struct transaction copy = *half;
    assert_string_equal(transaction_invariants(machine, &copy),
                        "a transaction is found by its position");
}

static void a_claim_has_an_identity(void **state)
{
    (void)state;
    struct transaction *half = store_half();
    driver_settle(&driver, half->position, DECISION_CLAIM);
    EXPECT_BROKEN(check(), half->has_identity, false, "needs an identity");
    EXPECT_BROKEN(check(), driver.machine->claims_halted, 1, "claims are counted");
}

static void an_outcome_keeps_nothing_of_the_open_transaction(void **state)
{
    (void)state;
    struct transaction *half = store_half();
    driver_settle(&driver, half->position, DECISION_COMMIT);
    EXPECT_BROKEN(check_last_entry(), half->claim, CLAIM_OPEN, "ends the claim");
    driver_put_topic(&driver, "later", 1);
    EXPECT_BROKEN(check(), half->due.place, 1, "no schedule");
    EXPECT_BROKEN(check(), half->outcome_number, UINT64_MAX, "remembered outcomes");
    EXPECT_BROKEN(check(), half->key_count, 1, "no keys");
    EXPECT_BROKEN(check(), half->decided_ms, UINT64_MAX, "future");
}

static void a_recheck_restarts_the_age_and_a_decision_is_no_recheck(void **state)
{
    (void)state;
    struct transaction *half = store_half();
    driver_expire(&driver, half->position);
    assert_null(check());
    assert_false(transaction_is_rechecked(half));
    assert_int_equal(transaction_waiting_since_ms(half), half->stored_ms);
    driver_settle(&driver, half->position, DECISION_RECHECK);
    assert_null(check());
    assert_true(transaction_is_rechecked(half));
    assert_int_equal(transaction_waiting_since_ms(half), driver.machine->meta.clock_ms);
    driver_settle(&driver, half->position, DECISION_ROLLBACK);
    assert_false(transaction_is_rechecked(half));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ORDERS_TEST(a_pending_transaction_has_no_trace_of_a_decision),
        ORDERS_TEST(an_open_transaction_is_indexed_and_counted),
        ORDERS_TEST(a_claim_has_an_identity),
        ORDERS_TEST(an_outcome_keeps_nothing_of_the_open_transaction),
        ORDERS_TEST(a_recheck_restarts_the_age_and_a_decision_is_no_recheck),
    };
    return cmocka_run_group_tests_name("transaction_invariants", tests, NULL, NULL);
}
