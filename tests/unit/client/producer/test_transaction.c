/* Transactions of a producer: what is decided, and what brokers ask about. */
#include "tests/unit/client/producer/producer_fixture.h"

static enum raftmq_transaction execute(void *context, const struct raftmq_send_result *result)
{
    struct fixture *fixture = context;
    assert_int_equal(strlen(result->message_id), 32);
    atomic_fetch_add(&fixture->executed, 1);
    return fixture->decide;
}

static enum raftmq_status send_transaction(struct fixture *fixture, enum raftmq_transaction decide,
                                           enum raftmq_transaction *outcome)
{
    struct raftmq_message message = hello();
    fixture->decide = decide;
    return raftmq_send_transaction(fixture->producer, &message, 0, execute, fixture,
                                   &fixture->result, outcome, &fixture->error);
}

static void transactions_end_as_the_local_half_decided(void **state)
{
    struct fixture *fixture = *state;
    enum raftmq_transaction outcome;
    assert_int_equal(send_transaction(fixture, RAFTMQ_TRANSACTION_COMMIT, &outcome), RAFTMQ_OK);
    assert_int_equal(outcome, RAFTMQ_TRANSACTION_COMMIT);
    wait_for(&fixture->fake.commits, 1);
    assert_int_equal(send_transaction(fixture, RAFTMQ_TRANSACTION_ROLLBACK, &outcome), RAFTMQ_OK);
    wait_for(&fixture->fake.rollbacks, 1);
    assert_int_equal(atomic_load(&fixture->executed), 2);
    assert_int_equal(atomic_load(&fixture->fake.checks_answered), 0);
}

/* A broker responds to UNREGISTER_CLIENT once it has logged the one-way commits before it. */
static void closing_waits_until_the_broker_has_the_outcomes(void **state)
{
    struct fixture *fixture = *state;
    for (int i = 0; i < FAKE_HALVES_MAX; i++) {
        assert_int_equal(send_transaction(fixture, RAFTMQ_TRANSACTION_COMMIT, NULL), RAFTMQ_OK);
    }
    raftmq_producer_close(fixture->producer);
    fixture->producer = NULL;
    assert_int_equal(atomic_load(&fixture->fake.commits), FAKE_HALVES_MAX);
    assert_true(atomic_load(&fixture->fake.unregisters) > 0);
}

static enum raftmq_transaction execute_and_close(void *context,
                                                 const struct raftmq_send_result *result)
{
    struct fixture *fixture = context;
    (void)result;
    raftmq_producer_close(fixture->producer);
    fixture->producer = NULL;
    return RAFTMQ_TRANSACTION_COMMIT;
}

/* Whichever thread closes it: nothing may look at the producer after execute(). */
static void a_producer_may_be_closed_while_a_transaction_is_executed(void **state)
{
    struct fixture *fixture = *state;
    const struct raftmq_message message = hello();
    assert_int_equal(raftmq_send_transaction(fixture->producer, &message, 0, execute_and_close,
                                             fixture, NULL, NULL, &fixture->error),
                     RAFTMQ_OK);
    wait_for(&fixture->fake.commits, 1);
}

static void an_undecided_transaction_is_asked_about_and_answered(void **state)
{
    struct fixture *fixture = *state;
    enum raftmq_transaction outcome;
    atomic_store(&fixture->fake.ask_unknown, true);
    fixture->decide_check = RAFTMQ_TRANSACTION_COMMIT;
    assert_int_equal(send_transaction(fixture, RAFTMQ_TRANSACTION_UNKNOWN, &outcome), RAFTMQ_OK);
    assert_int_equal(outcome, RAFTMQ_TRANSACTION_UNKNOWN);
    wait_for(&fixture->fake.commits, 1);
    assert_int_equal(atomic_load(&fixture->checked), 1);
    assert_int_equal(atomic_load(&fixture->fake.checks_answered), 1);
    assert_string_equal(fixture->checked_body, "hello");
}

static void a_half_message_stored_less_safely_is_rolled_back_unexecuted(void **state)
{
    struct fixture *fixture = *state;
    enum raftmq_transaction outcome;
    atomic_store(&fixture->fake.send_status, 11);
    assert_int_equal(send_transaction(fixture, RAFTMQ_TRANSACTION_COMMIT, &outcome), RAFTMQ_OK);
    assert_int_equal(outcome, RAFTMQ_TRANSACTION_ROLLBACK);
    assert_int_equal(fixture->result.status, RAFTMQ_SENT_SLAVE_NOT_AVAILABLE);
    assert_int_equal(atomic_load(&fixture->executed), 0);
    wait_for(&fixture->fake.rollbacks, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(transactions_end_as_the_local_half_decided),
        TEST(closing_waits_until_the_broker_has_the_outcomes),
        TEST(a_producer_may_be_closed_while_a_transaction_is_executed),
        TEST(an_undecided_transaction_is_asked_about_and_answered),
        TEST(a_half_message_stored_less_safely_is_rolled_back_unexecuted),
    };
    return cmocka_run_group_tests_name("transaction", tests, NULL, NULL);
}
