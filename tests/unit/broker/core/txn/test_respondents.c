/* Whom the leader asks about a transaction, when, and whose rollback counts. The producer group P
 * is shared: payments send to the topic T, and orders to the topic O. All settings are defaults. */
#include "tests/support/broker_expect.h"
#include "tests/support/halves.h"

#include "broker/core/txn/txn_service.h"
#include "broker/machine/state/feature.h"
#include "broker/machine/transactions/contradictions.h"

#include <stdio.h>
#include <stdlib.h>

enum { PRODUCERS_MAX = 80, PAYMENTS = 24, STEP_MS = 100, HEARTBEAT_MS = 30000 };
enum { MINUTE_MS = 60000 };

#define COMMIT "8"
#define ROLLBACK "12"
#define UNKNOWN "0"

struct producer {
    struct harness_pipe *pipe; /* NULL: it has died. */
    const char *answer;        /* To every check; NULL: none. */
    struct harness_pipe *side; /* The connection for its responses to checks, if that is another. */
    unsigned client;
    unsigned checks;
};

static struct harness *harness;
static struct producer producers[PRODUCERS_MAX];
static unsigned producer_count;
static unsigned half_count;
/* Routes have host names. A stock client then responds to checks on a second connection. */
static bool by_host_name;

static int setup(void **state)
{
    (void)state;
    harness = harness_new(3);
    harness_raise_level(harness);
    harness_link(&harness->replicas[1]);
    producer_count = 0;
    return 0;
}

static void die(struct producer *producer)
{
    if (producer->pipe != NULL) {
        harness_disconnect(producer->pipe);
        if (producer->side != NULL) {
            harness_disconnect(producer->side);
        }
        harness_exchange(harness);
        producer->pipe = NULL;
    }
}

static int teardown(void **state)
{
    (void)state;
    for (unsigned i = 0; i < producer_count; i++) {
        die(&producers[i]);
    }
    harness_free(harness);
    return 0;
}

static void beat(const struct producer *producer)
{
    char body[128];
    snprintf(body, sizeof body,
             "{\"clientID\":\"10.0.0.9@%u\",\"producerDataSet\":[{\"groupName\":\"P\"}]}",
             producer->client);
    harness_send(producer->pipe, 34, 9, COMMAND_FLAG_ONEWAY, slice_text(body), NULL);
    harness_exchange(harness);
}

static struct producer *connect_to(size_t replica, const char *answer)
{
    struct producer *producer = &producers[producer_count++];
    *producer = (struct producer){
        .pipe = harness_connect(&harness->replicas[replica], 5000 + producer_count),
        .answer = answer,
        .client = producer_count,
    };
    if (by_host_name) {
        producer->side = harness_connect(&harness->replicas[replica], 6000 + producer_count);
    }
    return producer;
}

static struct producer *start_at(size_t replica, const char *answer)
{
    struct producer *producer = connect_to(replica, answer);
    beat(producer);
    return producer;
}

static struct producer *start(const char *answer)
{
    return start_at(0, answer);
}

static void end(const struct producer *producer, const struct half *half, const char *decision,
                const char *from_check)
{
    bool aside = producer->side != NULL && strcmp(from_check, "true") == 0;
    harness_send(aside ? producer->side : producer->pipe, 37, 2, COMMAND_FLAG_ONEWAY, NO_BODY,
                 "producerGroup", "P", "tranStateTableOffset", half->offset, "commitLogOffset",
                 half->position, "commitOrRollback", decision, "fromTransactionCheck", from_check,
                 NULL);
    harness_commit(harness);
}

static struct half open_in(const struct producer *producer, const char *topic, const char *more)
{
    char properties[128];
    snprintf(properties, sizeof properties,
             "UNIQ_KEY\001U%u\002TRAN_MSG\001true\002PGROUP\001P\002%s", ++half_count, more);
    harness_send(producer->pipe, 310, 1, 0, slice_text("pay"), "a", "P", "b", topic, "c", "TBW102",
                 "d", "4", "e", "2", "f", "4", "g", "1700000000001", "h", "0", "i", properties,
                 NULL);
    harness_commit(harness);
    return receive_half(producer->pipe);
}

/* A producer that has finished one transaction in that topic. */
static struct producer *start_sender_of(const char *topic, const char *answer)
{
    struct producer *producer = start(answer);
    const struct half half = open_in(producer, topic, "");
    end(producer, &half, ROLLBACK, "false");
    return producer;
}

/* One payment whose sender dies before it can report the outcome. */
static struct half orphan(void)
{
    struct producer *sender = start(NULL);
    const struct half half = open_in(sender, "T", "");
    die(sender);
    return half;
}

static void run(uint64_t ms)
{
    for (uint64_t passed = 0; passed < ms; passed += STEP_MS) {
        harness_advance(harness, STEP_MS);
        for (struct producer *at = producers; at < producers + producer_count; at++) {
            struct half half;
            while (at->pipe != NULL && receive_check(at->pipe, &half)) {
                at->checks++;
                if (at->answer != NULL) {
                    end(at, &half, at->answer, "true");
                }
            }
            if (at->pipe != NULL && passed % HEARTBEAT_MS == 0) {
                beat(at);
            }
        }
    }
}

static const struct transaction *find(const struct half *half)
{
    return machine_transaction_find(harness_leader(harness)->machine,
                                    strtoull(half->position, NULL, 10));
}

/* A commit by check-back stays pending until the other broker groups have granted its claim. */
static bool is_committed(const struct half *half)
{
    return find(half)->state == TRANSACTION_COMMITTED || find(half)->claim == CLAIM_OPEN;
}

/* The same replica leads again, as one that knows nothing of the former leader's checks. */
static void change_leader(void)
{
    struct broker *leader = &harness_leader(harness)->broker;
    const struct replica_state leading = leader->state;
    broker_on_state(leader,
                    &(struct replica_state){.role = REPLICA_FOLLOWER, .term = leading.term});
    broker_on_state(leader, &leading);
    harness_commit(harness);
}

static void fail_over(void)
{
    for (unsigned i = 0; i < producer_count; i++) {
        die(&producers[i]);
    }
    change_leader();
}

/* --- Whom --------------------------------------------------------------------------------- */

static void another_instance_of_the_service_is_asked_and_no_other_service(void **state)
{
    (void)state;
    struct half halves[PAYMENTS];
    const struct producer *orders = start_sender_of("O", ROLLBACK);
    struct producer *sender = start(NULL);
    start_sender_of("T", COMMIT);
    for (unsigned i = 0; i < PAYMENTS; i++) {
        halves[i] = open_in(sender, "T", "");
    }
    die(sender);
    run(6500);
    for (unsigned i = 0; i < PAYMENTS; i++) {
        assert_true(is_committed(&halves[i]));
    }
    assert_int_equal(orders->checks, 0);
}

static void no_other_rollback_counts_while_a_sender_of_the_topic_is_connected(void **state)
{
    (void)state;
    const struct producer *idle = start(ROLLBACK);
    const struct producer *orders = start_sender_of("O", ROLLBACK);
    struct producer *payments = start_sender_of("T", UNKNOWN); // Its database is down.
    const struct half half = orphan();
    run(4 * MINUTE_MS);
    end(orders, &half, ROLLBACK, "true");
    assert_true(idle->checks > 1); // It could have been a restarted instance.
    assert_int_equal(find(&half)->state, TRANSACTION_PENDING);
    assert_int_equal(find(&half)->notes.provisional_ms, 0);
    payments->answer = COMMIT;
    run(MINUTE_MS);
    assert_true(is_committed(&half));
}

static void the_rollback_of_a_sender_of_the_topic_needs_nobody_else(void **state)
{
    (void)state;
    const struct producer *idle = start(NULL);
    const struct producer *payments = start_sender_of("T", ROLLBACK);
    const struct half half = orphan();
    run(73000);
    assert_int_equal(find(&half)->state, TRANSACTION_ROLLED_BACK);
    assert_int_equal(payments->checks, 2);
    assert_int_equal(idle->checks, 0);
}

static void a_restarted_producer_is_asked_before_those_of_other_topics(void **state)
{
    (void)state;
    const struct producer *orders = start_sender_of("O", ROLLBACK);
    start(COMMIT);
    const struct half half = orphan();
    run(6500);
    assert_true(is_committed(&half));
    assert_int_equal(orders->checks, 0);
}

static void a_producer_that_restarts_late_still_commits(void **state)
{
    (void)state;
    const struct producer *orders = start_sender_of("O", ROLLBACK);
    const struct half half = orphan();
    run(5 * MINUTE_MS);
    assert_true(orders->checks > 2);
    const char *reason = checker_reason(&harness_leader(harness)->broker.txn->checker, find(&half));
    assert_non_null(strstr(reason, "other topics"));
    start(COMMIT);
    run(31000);
    assert_true(is_committed(&half));
}

static void what_only_producers_of_other_topics_deny_is_left_to_an_operator(void **state)
{
    (void)state;
    start_sender_of("O", ROLLBACK);
    const struct half half = orphan();
    run(8 * MINUTE_MS);
    assert_int_equal(find(&half)->state, TRANSACTION_EXPIRED);
}

/* Its sends have all gone to other broker groups. */
static void a_bystander_that_has_sent_nothing_cannot_roll_back(void **state)
{
    (void)state;
    const struct producer *orders = start(ROLLBACK);
    run(5000);
    const struct half paid = orphan();
    run(1000);
    struct producer *again = connect_to(1, ROLLBACK); // That follower has restarted.
    again->client = orders->client;
    beat(again);
    run(5 * MINUTE_MS);
    assert_true(orders->checks > 2);
    assert_int_equal(find(&paid)->state, TRANSACTION_PENDING);
    assert_int_equal(find(&paid)->notes.provisional_ms, 0);
    struct producer *restarted = start(COMMIT);
    run(31000);
    assert_true(is_committed(&paid));

    die(restarted);
    const struct half failed = orphan();
    start(ROLLBACK);
    run(2 * MINUTE_MS);
    assert_int_equal(find(&failed)->state, TRANSACTION_ROLLED_BACK);
}

/* As after a leader transfer, when its next route refresh names the new leader. */
static void a_bystander_stays_one_when_it_connects_to_the_leader(void **state)
{
    (void)state;
    struct producer *orders = start_at(1, ROLLBACK);
    run(5000);
    const struct half paid = orphan();
    run(1000);
    struct producer *direct = connect_to(0, ROLLBACK);
    direct->client = orders->client;
    beat(direct);
    run(MINUTE_MS);
    die(orders);
    run(4 * MINUTE_MS);
    assert_int_equal(find(&paid)->state, TRANSACTION_PENDING);
    assert_int_equal(find(&paid)->notes.provisional_ms, 0);
}

static void a_new_leader_knows_from_the_log_that_an_idle_producer_may_be_a_stranger(void **state)
{
    (void)state;
    start_sender_of("O", ROLLBACK);
    const struct half paid = orphan();
    fail_over();
    const struct producer *orders = start(ROLLBACK);
    run(2 * MINUTE_MS);
    start_sender_of("O", ROLLBACK); // A busy instance does not vouch for the idle one.
    run(3 * MINUTE_MS);
    assert_true(orders->checks > 2);
    assert_int_equal(find(&paid)->state, TRANSACTION_PENDING);
    start(COMMIT);
    run(31000);
    assert_true(is_committed(&paid));
}

static void with_a_short_grace_an_instance_that_only_checks_rolls_back(void **state)
{
    (void)state;
    harness_leader(harness)->settings.transaction_rollback_grace_ms = 5000;
    start(ROLLBACK);
    run(5000);
    const struct half half = orphan();
    run(MINUTE_MS);
    assert_int_equal(find(&half)->state, TRANSACTION_ROLLED_BACK);
}

static void the_deletion_of_its_topic_lets_no_single_rollback_count(void **state)
{
    (void)state;
    const struct producer *orders = start_sender_of("O", ROLLBACK);
    struct producer *payments = start_sender_of("T", UNKNOWN);
    const struct half half = orphan();
    harness_send(orders->pipe, 215, 3, COMMAND_FLAG_ONEWAY, NO_BODY, "topic", "T", NULL);
    harness_commit(harness);
    assert_null(find(&half)->topic);
    end(orders, &half, ROLLBACK, "true");
    assert_int_equal(find(&half)->notes.provisional_ms, 0);
    payments->answer = ROLLBACK;
    run(2 * MINUTE_MS);
    assert_int_equal(find(&half)->state, TRANSACTION_ROLLED_BACK);
}

static void a_producer_of_other_topics_may_commit(void **state)
{
    (void)state;
    start_sender_of("O", COMMIT); // One service with two topics.
    const struct half half = orphan();
    run(6500);
    assert_true(is_committed(&half));
}

static void after_a_failover_a_denial_passes_the_check_on(void **state)
{
    (void)state;
    struct half halves[PAYMENTS];
    struct producer *sender = start(NULL);
    for (unsigned i = 0; i < PAYMENTS; i++) {
        halves[i] = open_in(sender, "T", "");
    }
    fail_over();
    start(ROLLBACK);
    start_at(1, ROLLBACK);
    start(COMMIT);
    start(ROLLBACK);
    run(7000);
    for (unsigned i = 0; i < PAYMENTS; i++) {
        assert_true(is_committed(&halves[i]));
        assert_int_equal(find(&halves[i])->attempts, 1);
    }
}

static void a_rollback_counts_once_every_producer_has_said_so(void **state)
{
    (void)state;
    const struct producer *const all[] = {start(ROLLBACK), start_at(1, ROLLBACK), start(ROLLBACK)};
    const struct half half = orphan();
    run(74000);
    assert_int_equal(find(&half)->state, TRANSACTION_ROLLED_BACK);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(all[i]->checks, 2);
    }
}

static void a_producer_that_does_not_answer_has_not_denied(void **state)
{
    (void)state;
    start(ROLLBACK);
    struct producer *slow = start(NULL);
    const struct half half = orphan();
    run(4 * MINUTE_MS);
    assert_int_equal(find(&half)->notes.provisional_ms, 0);
    slow->answer = COMMIT;
    run(31000);
    assert_true(is_committed(&half));
}

static void a_new_leader_gives_producers_time_to_find_it(void **state)
{
    (void)state;
    start(ROLLBACK);
    const struct half half = orphan();
    run(70000);
    assert_true(find(&half)->notes.provisional_ms > 0);
    fail_over();
    start(ROLLBACK);
    run(58000); // A stock client refreshes its route, and then waits for its next heartbeat.
    start(COMMIT);
    run(40000);
    assert_true(is_committed(&half));
}

static void that_wait_does_not_turn_a_rollback_into_an_expiry(void **state)
{
    (void)state;
    harness_leader(harness)->settings.transaction_check_max = 2;
    start(ROLLBACK);
    const struct half half = orphan();
    run(70000);
    fail_over();
    start(ROLLBACK);
    run(2 * MINUTE_MS);
    assert_int_equal(find(&half)->state, TRANSACTION_ROLLED_BACK);
}

static void a_client_keeps_its_rank_on_its_connections_to_followers(void **state)
{
    (void)state;
    const struct producer *orders = start_sender_of("O", ROLLBACK);
    struct producer *again = connect_to(1, ROLLBACK);
    again->client = orders->client;
    beat(again);
    const struct half half = orphan();
    run(3 * MINUTE_MS);
    assert_int_equal(find(&half)->state, TRANSACTION_PENDING);
}

/* As after a leader transfer: the send went to a replica that is a follower now. */
static void a_client_that_sent_through_a_follower_keeps_its_rank_at_the_leader(void **state)
{
    (void)state;
    const struct producer *sender = start_at(1, ROLLBACK);
    const struct half half = open_in(sender, "T", "");
    end(sender, &half, UNKNOWN, "false");
    struct producer *direct = connect_to(0, ROLLBACK);
    direct->client = sender->client;
    beat(direct);
    const struct producer *stranger = start(UNKNOWN);
    run(2 * MINUTE_MS);
    assert_int_equal(find(&half)->state, TRANSACTION_ROLLED_BACK);
    assert_int_equal(stranger->checks, 0);
}

static void among_very_many_producers_nobody_is_passed_over(void **state)
{
    (void)state;
    for (unsigned i = 0; i < PRODUCERS_MAX - 2; i++) {
        start(ROLLBACK);
    }
    start(UNKNOWN);
    const struct half half = orphan();
    run(3 * MINUTE_MS);
    assert_int_equal(find(&half)->notes.provisional_ms, 0);
}

static void a_late_rollback_is_not_taken_for_that_of_the_next_producer(void **state)
{
    (void)state;
    const struct producer *orders = start_sender_of("O", NULL);
    const struct half half = orphan();
    run(3 * MINUTE_MS);
    struct producer *payments = start_sender_of("T", NULL);
    run(31000);
    assert_int_equal(payments->checks, 1);
    for (unsigned i = 0; i < orders->checks; i++) { // Its database is back.
        end(orders, &half, ROLLBACK, "true");
        run(1000);
    }
    assert_int_equal(find(&half)->state, TRANSACTION_PENDING);
    assert_int_equal(find(&half)->notes.provisional_ms, 0);
    payments->answer = ROLLBACK;
    run(2 * MINUTE_MS);
    assert_int_equal(find(&half)->state, TRANSACTION_ROLLED_BACK);
}

static void a_repeated_rollback_is_not_taken_for_that_of_a_restarted_sender(void **state)
{
    (void)state;
    const struct producer *orders = start_sender_of("O", ROLLBACK);
    harness_leader(harness)->settings.transaction_rollback_grace_ms = 5000;
    const struct half half = orphan();
    run(7000);
    end(orders, &half, ROLLBACK, "true");
    assert_int_equal(find(&half)->state, TRANSACTION_PENDING);
    assert_int_equal(find(&half)->notes.provisional_ms, 0);
}

static void a_member_that_never_responds_does_not_block_a_rollback(void **state)
{
    (void)state;
    const struct producer *mute = start(NULL);
    struct producer *payments = start_sender_of("T", UNKNOWN);
    const struct half half = orphan();
    run(3 * MINUTE_MS);
    assert_true(mute->checks > 1);
    payments->answer = ROLLBACK;
    run(3 * MINUTE_MS);
    assert_int_equal(find(&half)->state, TRANSACTION_ROLLED_BACK);
}

static void a_late_rollback_counts_if_only_senders_of_the_topic_were_asked(void **state)
{
    (void)state;
    const struct producer *first = start_sender_of("T", NULL);
    const struct producer *second = start_sender_of("T", NULL);
    const struct half half = orphan();
    run(40000);
    assert_true(first->checks == 1 && second->checks == 1);
    end(first, &half, ROLLBACK, "true");
    assert_true(find(&half)->notes.provisional_ms > 0);
}

static void a_late_rollback_counts_for_an_expired_transaction(void **state)
{
    (void)state;
    const struct producer *payments = start_sender_of("T", NULL);
    const struct half half = orphan();
    run(9 * MINUTE_MS);
    assert_int_equal(find(&half)->state, TRANSACTION_EXPIRED);
    end(payments, &half, ROLLBACK, "true");
    assert_true(find(&half)->notes.provisional_ms > 0);
}

static void a_rollback_that_a_former_leader_asked_for_is_not_the_senders(void **state)
{
    (void)state;
    const struct producer *orders = start_sender_of("O", NULL);
    const struct half half = orphan();
    run(3 * MINUTE_MS);
    change_leader();
    struct producer *payments = start_sender_of("T", NULL);
    run(31000);
    assert_int_equal(payments->checks, 1);
    for (unsigned i = 0; i < orders->checks; i++) {
        end(orders, &half, ROLLBACK, "true");
        run(1000);
    }
    assert_int_equal(find(&half)->state, TRANSACTION_PENDING);
    assert_int_equal(find(&half)->notes.provisional_ms, 0);
    payments->answer = ROLLBACK;
    run(2 * MINUTE_MS);
    assert_int_equal(find(&half)->state, TRANSACTION_ROLLED_BACK);
}

static void an_unknown_through_a_follower_leaves_no_check_open(void **state)
{
    (void)state;
    const struct producer *far = start_at(1, UNKNOWN);
    orphan();
    run(7000);
    assert_int_equal(far->checks, 1);
    assert_int_equal(harness_leader(harness)->broker.txn->open_checks.by_position.count, 0);
}

static void a_late_rollback_does_not_confirm_the_senders_premature_one(void **state)
{
    (void)state;
    const struct producer *orders = start_sender_of("O", NULL);
    const struct half half = orphan();
    run(7000);
    struct producer *payments = start_sender_of("T", ROLLBACK);
    run(31000);
    assert_true(find(&half)->notes.provisional_ms > 0);
    payments->answer = NULL;
    payments->checks = 0;
    run(70000);
    assert_true(orders->checks == 1 && payments->checks == 1);
    end(orders, &half, ROLLBACK, "true");
    end(payments, &half, COMMIT, "true");
    assert_true(is_committed(&half));
}

static void roll_back_late_after_rechecks(unsigned rechecks)
{
    const struct producer *orders = start_sender_of("O", NULL);
    const struct half half = orphan();
    for (unsigned i = 0; i < rechecks; i++) {
        run(9 * MINUTE_MS);
        harness_send(orders->pipe, 7112, 3, COMMAND_FLAG_ONEWAY, NO_BODY, "position", half.position,
                     "action", "recheck", NULL);
        harness_commit(harness);
    }
    harness_leader(harness)->settings.transaction_check_max = 5; // It says nothing of the past.
    change_leader();
    struct producer *payments = start_sender_of("T", NULL);
    run(31000);
    assert_true(payments->checks > 0);
    for (unsigned i = 0; i < orders->checks; i++) {
        end(orders, &half, ROLLBACK, "true");
        run(STEP_MS);
    }
    assert_int_equal(find(&half)->state, TRANSACTION_PENDING);
    assert_int_equal(find(&half)->notes.provisional_ms, 0);
    payments->answer = COMMIT;
    run(2 * MINUTE_MS);
    assert_true(is_committed(&half));
}

static void a_new_leader_allows_for_the_checks_before_a_recheck(void **state)
{
    (void)state;
    roll_back_late_after_rechecks(1);
}

static void a_new_leader_allows_for_the_checks_before_several_rechecks(void **state)
{
    (void)state;
    roll_back_late_after_rechecks(3);
}

static void a_new_leader_allows_for_more_checks_than_the_row_counts(void **state)
{
    (void)state;
    roll_back_late_after_rechecks(6);
}

static void a_new_leader_allows_for_a_recheck_below_feature_level_5(void **state)
{
    (void)state;
    harness_free(harness);
    harness = harness_new(3);
    harness_raise_level_to(harness, FEATURE_LEVEL_4);
    roll_back_late_after_rechecks(1);
}

static void a_resend_causes_no_burst_of_checks(void **state)
{
    (void)state;
    const struct half half = orphan();
    run(1000);
    fail_over();
    struct producer *payments = start(ROLLBACK);
    half_count--;
    open_in(payments, "T", "");
    run(3 * MINUTE_MS);
    assert_int_equal(find(&half)->state, TRANSACTION_ROLLED_BACK);
    assert_in_range(payments->checks, 2, 4);
}

static void a_late_rollback_does_not_make_the_senders_premature_one_late(void **state)
{
    (void)state;
    const struct producer *orders = start_sender_of("O", NULL);
    const struct half half = orphan();
    run(7000);
    const struct producer *payments = start_sender_of("T", NULL);
    run(31000);
    end(payments, &half, ROLLBACK, "true");
    run(45000);
    end(orders, &half, ROLLBACK, "true");
    end(payments, &half, COMMIT, "true");
    assert_true(is_committed(&half));
}

/* The checker needs 10 s for a response. It begins to say "rollback" within the grace, and goes on
 * until the local transaction ends at the age of `ends_s`. */
static struct half deny_slowly_until(unsigned ends_s, const char *outcome)
{
    start_sender_of("O", NULL);
    const struct half half = orphan();
    run(7000);
    change_leader();
    const struct producer *payments = start_sender_of("T", NULL);
    run(30000);
    unsigned responses = 0;
    for (unsigned age_s = 47; age_s < 360; age_s += 10) {
        run(10000);
        if (responses < payments->checks) {
            responses++;
            end(payments, &half, age_s < ends_s ? ROLLBACK : outcome, "true");
        }
    }
    return half;
}

static void repeated_checks_lose_no_commit_within_the_grace(void **state)
{
    (void)state;
    const struct half half = deny_slowly_until(66, COMMIT);
    assert_true(is_committed(&half));
}

static void a_commit_beyond_the_grace_is_delivered_or_listed(void **state)
{
    (void)state;
    const struct half half = deny_slowly_until(100, COMMIT);
    assert_int_equal(machine_contradiction_counts(harness_leader(harness)->machine).open,
                     is_committed(&half) ? 0 : 1);
}

static void repeated_checks_that_outlast_the_grace_still_roll_back(void **state)
{
    (void)state;
    const struct half half = deny_slowly_until(100, ROLLBACK);
    assert_int_equal(find(&half)->state, TRANSACTION_ROLLED_BACK);
}

/* --- When --------------------------------------------------------------------------------- */

static void a_slow_local_transaction_is_not_asked_about(void **state)
{
    (void)state;
    const struct producer *sibling = start_sender_of("T", COMMIT);
    // The last one has not sent its first heartbeat yet.
    const struct producer *const senders[] = {start(COMMIT), start_at(1, COMMIT),
                                              connect_to(0, COMMIT)};
    for (size_t i = 0; i < 3; i++) {
        const struct half half = open_in(senders[i], "T", "");
        harness_advance(harness, 35000);
        assert_int_equal(find(&half)->attempts, 0);
        assert_string_equal(
            checker_reason(&harness_leader(harness)->broker.txn->checker, find(&half)),
            "waiting for its producer's decision");
        end(senders[i], &half, ROLLBACK, "false");
        assert_int_equal(find(&half)->state, TRANSACTION_ROLLED_BACK);
        beat(sibling);
    }
}

static void a_silent_sender_is_asked_one_interval_later(void **state)
{
    (void)state;
    const struct producer *sender = start(COMMIT);
    const struct half half = open_in(sender, "T", "");
    run(35500);
    assert_int_equal(sender->checks, 0);
    run(1000);
    assert_true(is_committed(&half));
}

static void unknown_and_an_immunity_keep_their_time(void **state)
{
    (void)state;
    const struct producer *near = start(COMMIT);
    const struct producer *far = start_at(1, COMMIT);
    const struct half halves[] = {open_in(near, "T", ""), open_in(far, "T", ""),
                                  open_in(near, "T", "CHECK_IMMUNITY_TIME_IN_SECONDS\0016\002")};
    end(near, &halves[0], UNKNOWN, "false");
    end(far, &halves[1], UNKNOWN, "false");
    run(5500);
    assert_int_equal(near->checks + far->checks, 0);
    run(1000);
    assert_int_equal(near->checks + far->checks, 3);
}

static void an_explicit_timeout_keeps_its_time(void **state)
{
    (void)state;
    harness_configure(harness, "transactionTimeOut=6000");
    const struct half half = open_in(start(COMMIT), "T", "");
    run(6500);
    assert_true(is_committed(&half));
}

static void the_wait_ends_when_the_sender_speaks_or_leaves(void **state)
{
    (void)state;
    start_sender_of("T", COMMIT);
    struct producer *speaker = start(COMMIT);
    struct producer *leaver = start(COMMIT);
    const struct half halves[] = {open_in(speaker, "T", ""), open_in(leaver, "T", "")};
    run(8000);
    end(speaker, &halves[0], UNKNOWN, "false");
    run(200);
    assert_true(is_committed(&halves[0]));
    assert_false(is_committed(&halves[1]));
    die(leaver);
    run(200);
    assert_true(is_committed(&halves[1]));
}

static void many_slow_transactions_do_not_hold_up_the_check_of_another(void **state)
{
    (void)state;
    const struct producer *sender = start(COMMIT);
    for (unsigned i = 0; i < 600; i++) {
        open_in(sender, "T", "");
    }
    const struct half half = orphan();
    run(6500);
    assert_true(is_committed(&half));
    assert_int_equal(sender->checks, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(another_instance_of_the_service_is_asked_and_no_other_service),
        TEST(no_other_rollback_counts_while_a_sender_of_the_topic_is_connected),
        TEST(the_rollback_of_a_sender_of_the_topic_needs_nobody_else),
        TEST(a_restarted_producer_is_asked_before_those_of_other_topics),
        TEST(a_producer_that_restarts_late_still_commits),
        TEST(what_only_producers_of_other_topics_deny_is_left_to_an_operator),
        TEST(a_bystander_that_has_sent_nothing_cannot_roll_back),
        TEST(a_bystander_stays_one_when_it_connects_to_the_leader),
        TEST(a_new_leader_knows_from_the_log_that_an_idle_producer_may_be_a_stranger),
        TEST(with_a_short_grace_an_instance_that_only_checks_rolls_back),
        TEST(the_deletion_of_its_topic_lets_no_single_rollback_count),
        TEST(a_producer_of_other_topics_may_commit),
        TEST(after_a_failover_a_denial_passes_the_check_on),
        TEST(a_rollback_counts_once_every_producer_has_said_so),
        TEST(a_producer_that_does_not_answer_has_not_denied),
        TEST(a_new_leader_gives_producers_time_to_find_it),
        TEST(that_wait_does_not_turn_a_rollback_into_an_expiry),
        TEST(a_client_keeps_its_rank_on_its_connections_to_followers),
        TEST(a_client_that_sent_through_a_follower_keeps_its_rank_at_the_leader),
        TEST(among_very_many_producers_nobody_is_passed_over),
        TEST(a_late_rollback_is_not_taken_for_that_of_the_next_producer),
        TEST(a_repeated_rollback_is_not_taken_for_that_of_a_restarted_sender),
        TEST(a_member_that_never_responds_does_not_block_a_rollback),
        TEST(a_late_rollback_counts_if_only_senders_of_the_topic_were_asked),
        TEST(a_late_rollback_counts_for_an_expired_transaction),
        TEST(a_rollback_that_a_former_leader_asked_for_is_not_the_senders),
        TEST(an_unknown_through_a_follower_leaves_no_check_open),
        TEST(a_late_rollback_does_not_confirm_the_senders_premature_one),
        TEST(a_new_leader_allows_for_the_checks_before_a_recheck),
        TEST(a_new_leader_allows_for_the_checks_before_several_rechecks),
        TEST(a_new_leader_allows_for_more_checks_than_the_row_counts),
        TEST(a_new_leader_allows_for_a_recheck_below_feature_level_5),
        TEST(a_resend_causes_no_burst_of_checks),
        TEST(a_late_rollback_does_not_make_the_senders_premature_one_late),
        TEST(repeated_checks_lose_no_commit_within_the_grace),
        TEST(a_commit_beyond_the_grace_is_delivered_or_listed),
        TEST(repeated_checks_that_outlast_the_grace_still_roll_back),
        TEST(a_slow_local_transaction_is_not_asked_about),
        TEST(a_silent_sender_is_asked_one_interval_later),
        TEST(unknown_and_an_immunity_keep_their_time),
        TEST(an_explicit_timeout_keeps_its_time),
        TEST(the_wait_ends_when_the_sender_speaks_or_leaves),
        TEST(many_slow_transactions_do_not_hold_up_the_check_of_another),
    };
    int failed = cmocka_run_group_tests_name("by_address", tests, NULL, NULL);
    by_host_name = true;
    return failed + cmocka_run_group_tests_name("by_host_name", tests, NULL, NULL);
}
