/* Entries for the follower that the majority does without, and the election that follows. */
#include "tests/support/test.h"

#include "tests/unit/raft-glue/replica/replica_fixture.h"

static uint64_t last_index(const struct fixture *f)
{
    return segment_log_last_index(f->storage.log);
}

static unsigned appends_to(const struct fixture *f, uint64_t id, unsigned *entries)
{
    unsigned count = 0;
    *entries = 0;
    for (size_t i = 0; i < f->sent_count; i++) {
        const struct raft_message *message = &f->sent[i].message;
        if (f->sent[i].to == id && message->type == RAFT_APPEND_ENTRIES) {
            count += message->append_entries.n_entries > 0;
            *entries += message->append_entries.n_entries;
        }
    }
    return count;
}

static void expect_appends(const struct fixture *f, uint64_t id, unsigned count, unsigned entries)
{
    unsigned sent = 0;
    assert_int_equal(appends_to(f, id, &sent), count);
    assert_int_equal(sent, entries);
}

static void commit_with(struct fixture *f, uint64_t id)
{
    assert_int_equal(fixture_propose(f, 10), STATUS_OK);
    fixture_write(f);
    fixture_append_result(f, id, last_index(f));
    assert_int_equal(replica_commit_index(f->replica), last_index(f));
}

/* Both followers have everything, and 3 was the slower one. */
static void lead_without_3(struct fixture *f)
{
    fixture_open(f, 3, 3);
    fixture_lead(f);
    fixture_append_result(f, 3, last_index(f));
    fixture_pass(f, REPLICA_DEFER_MS, true);
    commit_with(f, 2);
    fixture_append_result(f, 3, last_index(f));
    f->sent_count = 0;
}

static void the_slower_follower_gets_one_append_per_period(void **state)
{
    (void)state;
    struct fixture f;
    lead_without_3(&f);
    for (int i = 0; i < 5; i++) {
        commit_with(&f, 2);
        fixture_pass(&f, 1, true);
    }
    expect_appends(&f, 2, 5, 5);
    expect_appends(&f, 3, 0, 0);
    fixture_pass(&f, REPLICA_DEFER_MS - 5, true);
    expect_appends(&f, 3, 1, 5);
    fixture_close(&f);
}

static void awaited_result(struct fixture *f, uint64_t from)
{
    const struct raft_message result = {
        .type = RAFT_APPEND_ENTRIES_RESULT,
        .append_entries_result = {
            .version = 2, .term = fixture_term(f), .last_log_index = last_index(f), .features = 1}};
    replica_receive(f->replica, &(struct replica_inbound){
                                    .from = from, .header = {.message = result, .awaited = true}});
}

static void a_follower_with_waiting_clients_hears_everything_at_once(void **state)
{
    (void)state;
    struct fixture f;
    lead_without_3(&f);
    awaited_result(&f, 3);
    for (int i = 0; i < 3; i++) {
        f.sent_count = 0;
        commit_with(&f, 2);
        expect_appends(&f, 3, 1, 1);
        f.sent_count = 0;
        awaited_result(&f, 3);
        awaited_result(&f, 3); // The response to the notice causes no other.
        assert_int_equal(f.sent_count, 1);
        assert_int_equal(f.sent[0].to, 3);
        assert_int_equal(f.sent[0].message.append_entries.leader_commit, last_index(&f));
    }
    fixture_append_result(&f, 3, last_index(&f));
    f.sent_count = 0;
    commit_with(&f, 2);
    assert_int_equal(f.sent_count, 1);
    assert_int_equal(f.sent[0].to, 2);
    fixture_close(&f);
}

static void no_commit_is_told_before_the_leader_has_synced_it(void **state)
{
    (void)state;
    struct fixture f;
    lead_without_3(&f);
    awaited_result(&f, 3);
    assert_int_equal(fixture_propose(&f, 10), STATUS_OK);
    f.sent_count = 0;
    fixture_append_result(&f, 2, last_index(&f));
    awaited_result(&f, 3);
    assert_int_equal(f.sent_count, 0);
    fixture_write(&f);
    assert_int_equal(fixture_sent(&f, RAFT_APPEND_ENTRIES)->message.append_entries.leader_commit,
                     last_index(&f));
    fixture_close(&f);
}

static void a_follower_says_whether_clients_wait(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f, 3, 3);
    for (int awaited = 1; awaited >= 0; awaited--) {
        replica_set_awaited(f.replica, awaited);
        fixture_append(&f, 2, 2, 1, 1, 1, NULL, 0);
        fixture_write(&f);
        assert_int_equal(fixture_sent(&f, RAFT_APPEND_ENTRIES_RESULT)->awaited, awaited);
    }
    fixture_close(&f);
}

static void a_quiet_group_defers_nothing(void **state)
{
    (void)state;
    struct fixture f;
    lead_without_3(&f);
    for (unsigned i = 1; i <= 3; i++) {
        fixture_pass(&f, REPLICA_DEFER_MS, true);
        commit_with(&f, 2);
        expect_appends(&f, 3, i, i);
        fixture_append_result(&f, 3, last_index(&f));
    }
    fixture_close(&f);
}

static void the_followers_swap_when_the_needed_one_pauses(void **state)
{
    (void)state;
    struct fixture f;
    lead_without_3(&f);
    assert_int_equal(fixture_propose(&f, 10), STATUS_OK);
    fixture_pass(&f, REPLICA_DEFER_MS, true);
    expect_appends(&f, 3, 1, 1);
    uint64_t sent = last_index(&f);
    assert_int_equal(fixture_propose(&f, 10), STATUS_OK);
    expect_appends(&f, 3, 1, 1);

    fixture_append_result(&f, 3, sent);
    assert_int_equal(replica_commit_index(f.replica), sent);
    expect_appends(&f, 3, 2, 2);
    f.sent_count = 0;
    assert_int_equal(fixture_propose(&f, 10), STATUS_OK);
    expect_appends(&f, 3, 1, 1);
    expect_appends(&f, 2, 0, 0);
    fixture_close(&f);
}

static void large_entries_do_not_wait(void **state)
{
    (void)state;
    struct fixture f;
    lead_without_3(&f);
    commit_with(&f, 2);
    assert_int_equal(fixture_propose(&f, (size_t)300 * 1024), STATUS_OK);
    expect_appends(&f, 3, 1, 2);
    fixture_close(&f);
}

static void on_transferred(void *context, enum status status)
{
    (void)context;
    (void)status;
}

static void a_transfer_sends_what_waits(void **state)
{
    (void)state;
    struct fixture f;
    lead_without_3(&f);
    commit_with(&f, 2);
    replica_transfer(f.replica, 3, on_transferred, NULL);
    expect_appends(&f, 3, 1, 1);
    fixture_append_result(&f, 3, last_index(&f));
    assert_non_null(fixture_sent(&f, RAFT_TIMEOUT_NOW));
    fixture_close(&f);
}

static void a_deposed_leader_sends_nothing_that_waited(void **state)
{
    (void)state;
    struct fixture f;
    lead_without_3(&f);
    uint64_t term = fixture_term(&f);
    uint64_t committed = last_index(&f);
    assert_int_equal(fixture_propose(&f, 10), STATUS_OK);
    assert_int_equal(fixture_propose(&f, 10), STATUS_OK); // The successor has no such index.
    const struct fixture_entry other = fixture_command(term + 1);
    fixture_append(&f, 2, term + 1, committed, term, committed, &other, 1);
    fixture_pass(&f, REPLICA_DEFER_MS, true);
    expect_appends(&f, 3, 0, 0);
    fixture_close(&f);
}

static void a_follower_that_rejects_is_probed_at_once(void **state)
{
    (void)state;
    struct fixture f;
    lead_without_3(&f);
    uint64_t held = last_index(&f);
    commit_with(&f, 2);
    commit_with(&f, 2);
    fixture_pass(&f, REPLICA_DEFER_MS, true);
    f.sent_count = 0;
    struct raft_message rejection = {.type = RAFT_APPEND_ENTRIES_RESULT};
    rejection.append_entries_result = (struct raft_append_entries_result){
        .version = 2, .term = fixture_term(&f), .rejected = held + 2, .last_log_index = held};
    fixture_receive(&f, 3, rejection);
    expect_appends(&f, 3, 1, 2);
    fixture_close(&f);
}

static size_t vote_requests_after(struct fixture *f, uint64_t its_last)
{
    struct raft_message request = fixture_vote_request(3, fixture_term(f) + 1, its_last, 2);
    request.request_vote.pre_vote = true;
    f->sent_count = 0;
    fixture_receive(f, 3, request);
    const struct replica_outbound *again = fixture_sent(f, RAFT_REQUEST_VOTE);
    return again != NULL && again->to == 3 && again->message.request_vote.pre_vote;
}

static void r24_a_candidate_asks_a_later_one_with_a_shorter_log_again(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f, 3, 3);
    const struct fixture_entry entries[] = {fixture_command(2), fixture_command(2)};
    fixture_append(&f, 2, 2, 1, 1, 1, entries, 2);
    fixture_write(&f);
    assert_int_equal(vote_requests_after(&f, 2), 0); // It still has a leader.
    fixture_pass(&f, (uint64_t)2 * FIXTURE_E, true);
    assert_int_equal(vote_requests_after(&f, 2), 1);
    assert_int_equal(vote_requests_after(&f, 3), 0); // That one gets our vote.
    fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_slower_follower_gets_one_append_per_period),
        cmocka_unit_test(a_follower_with_waiting_clients_hears_everything_at_once),
        cmocka_unit_test(no_commit_is_told_before_the_leader_has_synced_it),
        cmocka_unit_test(a_follower_says_whether_clients_wait),
        cmocka_unit_test(a_quiet_group_defers_nothing),
        cmocka_unit_test(the_followers_swap_when_the_needed_one_pauses),
        cmocka_unit_test(large_entries_do_not_wait),
        cmocka_unit_test(a_transfer_sends_what_waits),
        cmocka_unit_test(a_deposed_leader_sends_nothing_that_waited),
        cmocka_unit_test(a_follower_that_rejects_is_probed_at_once),
        cmocka_unit_test(r24_a_candidate_asks_a_later_one_with_a_shorter_log_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
