/* The election timeout of one real replica, with peers that are late or dead. */
#include "tests/support/test.h"

#include "tests/unit/raft-glue/replica/replica_fixture.h"

enum { STALL_MS = 3 * FIXTURE_E };

static void pass(struct fixture *f, uint64_t ms)
{
    f->sent_count = 0;
    fixture_pass(f, ms, true);
}

static void heartbeat(struct fixture *f, uint64_t from, uint64_t term)
{
    fixture_append(f, from, term, 1, 1, 1, NULL, 0);
    fixture_write(f);
}

static bool stands_within(struct fixture *f, uint64_t ms)
{
    pass(f, ms);
    return fixture_sent(f, RAFT_REQUEST_VOTE) != NULL;
}

static void a_late_leader_gets_more_time_until_it_is_prompt_again(void **state)
{
    (void)state;
    struct fixture f;
    unsigned candidacies = 0;
    fixture_open(&f, 3, 3);
    for (int i = 0; i < 200; i++) {
        heartbeat(&f, 2, 2);
        candidacies += stands_within(&f, STALL_MS);
    }
    assert_in_range(candidacies, 2, 3);
    for (int i = 0; i < 3 * BACKOFF_CALM * FIXTURE_E / FIXTURE_H; i++) {
        heartbeat(&f, 2, 2);
        assert_false(stands_within(&f, FIXTURE_H));
    }
    assert_true(stands_within(&f, 2 * FIXTURE_E));
    fixture_close(&f);
}

static void leaders_that_die_or_stay_away_for_long_cost_no_speed(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f, 3, 3);
    for (uint64_t term = 2; term < 12; term++) {
        heartbeat(&f, 2 + term % 2, term);
        assert_true(stands_within(&f, 2 * FIXTURE_E + 1));
        pass(&f, (1 + term) * FIXTURE_E); // From a second on, at the default timeout.
        heartbeat(&f, 2 + term % 2, term);
        assert_true(stands_within(&f, 2 * FIXTURE_E + 1));
    }
    fixture_close(&f);
}

static void a_leader_with_late_followers_stays(void **state)
{
    (void)state;
    struct fixture f;
    unsigned elections = 0;
    fixture_open(&f, 3, 3);
    for (int i = 0; i < 50; i++) {
        if (replica_raft_state(f.replica) != RAFT_LEADER) {
            f.sent_count = 0;
            fixture_lead(&f);
            elections++;
        }
        pass(&f, STALL_MS);
        fixture_append_result(&f, 2, segment_log_last_index(f.replica->log));
    }
    assert_in_range(elections, 2, 4);
    fixture_write(&f);
    fixture_close(&f);
}

static void terms_without_a_leader_lengthen_it_up_to_a_bound(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f, 3, 3);
    heartbeat(&f, 2, 2);
    pass(&f, 2 * FIXTURE_E + 1);
    for (uint64_t term = 3; term < 12; term++) {
        fixture_receive(&f, 3, fixture_vote_request(3, term, 1, 1));
        pass(&f, FIXTURE_E);
    }
    assert_int_equal(f.replica->raft.election_timeout, FIXTURE_E << BACKOFF_DOUBLINGS_MAX);
    fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_late_leader_gets_more_time_until_it_is_prompt_again),
        cmocka_unit_test(leaders_that_die_or_stay_away_for_long_cost_no_speed),
        cmocka_unit_test(a_leader_with_late_followers_stays),
        cmocka_unit_test(terms_without_a_leader_lengthen_it_up_to_a_bound),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
