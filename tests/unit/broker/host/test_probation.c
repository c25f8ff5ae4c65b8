/* Which members relapse, how long they wait, and whom a leader that must go chooses. */
#include "tests/support/test.h"

#include "broker/host/rules/successor.h"

enum { SICK = 1, SELF, OTHER };
enum { TICK_MS = 100, FIRST_MS = PROBATION_FIRST_MS, MAX_MS = 10 * FIRST_MS };

static struct {
    struct probations all;
    struct successor_tries tries;
    struct replica_view view;
    uint64_t now_ms;
} f;

static struct replica_member_view *member(uint64_t id)
{
    return &f.view.members[id - 1];
}

static void pass(uint64_t ms)
{
    for (uint64_t end = f.now_ms + ms; f.now_ms < end;) {
        f.now_ms += TICK_MS;
        (void)probations_observe(&f.all, &f.view, f.now_ms);
    }
}

static void elect(uint64_t id)
{
    f.view.state = (struct replica_state){.role = id == SELF ? REPLICA_LEADER : REPLICA_FOLLOWER,
                                          .term = f.view.state.term + 1,
                                          .leader_id = id};
    pass(TICK_MS);
}

static void hand_to(uint64_t id)
{
    f.view.handover_term = f.view.state.term;
    elect(id);
}

static void fail_as_leader(unsigned times)
{
    for (unsigned i = 0; i < times; i++) {
        hand_to(SICK);
        elect(SELF);
    }
}

static struct probation sick(void)
{
    return probation_of(&f.all, SICK);
}

static uint64_t choose(bool takes_crowded)
{
    const struct replica_member_view *chosen = successor_choose(&(struct successor_search){
        .view = &f.view, .probations = &f.all, .tries = &f.tries, .takes_crowded = takes_crowded});
    return chosen == NULL ? 0 : chosen->id;
}

static int begin(void **state)
{
    (void)state;
    memset(&f, 0, sizeof f);
    f.all.rules = (struct probation_rules){SELF, 200, MAX_MS};
    f.view.member_count = OTHER;
    for (uint64_t id = SICK; id <= OTHER; id++) {
        *member(id) =
            (struct replica_member_view){.id = id, .role = REPLICA_MEMBER_VOTER, .connected = true};
    }
    elect(SELF);
    pass(FIRST_MS);
    return 0;
}

static void the_wait_grows_from_the_second_relapse_to_its_limit(void **state)
{
    (void)state;
    static const unsigned waits[] = {0, FIRST_MS, 4 * FIRST_MS, MAX_MS};
    for (size_t i = 0; i < 100; i++) {
        fail_as_leader(1);
        assert_int_equal(sick().left_ms, waits[i < 3 ? i : 3]);
    }
    f.all.rules.max_ms = 0;
    fail_as_leader(1);
    assert_int_equal(sick().left_ms, 0);
}

static void a_handover_is_a_relapse_only_for_a_faulty_disk(void **state)
{
    (void)state;
    hand_to(SICK);
    member(SICK)->connected = false;
    hand_to(OTHER);
    assert_int_equal(sick().relapses, 0);
    hand_to(SICK);
    member(SICK)->disk_faulty = true;
    hand_to(OTHER);
    assert_int_equal(sick().relapses, 1);
}

static void an_absence_restarts_a_probation_but_begins_none(void **state)
{
    (void)state;
    fail_as_leader(2);
    for (unsigned served = 0; served < 2; served++) {
        pass(served ? FIRST_MS : FIRST_MS - TICK_MS);
        member(SICK)->last_contact_ms_ago = 2500;
        pass(TICK_MS);
        member(SICK)->last_contact_ms_ago = 0;
        assert_int_equal(sick().left_ms, served ? 0 : FIRST_MS);
    }
    assert_int_equal(sick().relapses, 2);
}

static void lag_restarts_a_probation_only_if_it_lasts(void **state)
{
    (void)state;
    fail_as_leader(2);
    f.view.commit_index++;
    pass(MAX_MS);
    assert_int_equal(sick().left_ms, FIRST_MS);
    for (unsigned ms = 0; ms < FIRST_MS; ms += 1000) {
        member(SICK)->match_index = f.view.commit_index;
        f.view.commit_index += 10000;
        pass(1000);
    }
    assert_int_equal(sick().left_ms, 0);
}

static void a_replica_that_was_frozen_or_isolated_blames_no_other(void **state)
{
    (void)state;
    fail_as_leader(2);
    hand_to(OTHER);
    uint64_t left_ms = sick().left_ms;
    uint64_t began_ms = f.now_ms;
    f.now_ms += MAX_MS;
    elect(SELF);
    member(SICK)->connected = false;
    hand_to(OTHER);
    assert_false(probations_note_failed_transfer(&f.all, OTHER, began_ms, 0));
    member(OTHER)->connected = false;
    pass(MAX_MS);
    member(OTHER)->connected = true;
    elect(SELF);
    assert_int_equal(probation_of(&f.all, OTHER).relapses, 0);
    assert_int_equal(sick().left_ms, left_ms);
}

static void failed_transfers_count_and_a_successful_one_ends_the_wait(void **state)
{
    (void)state;
    uint64_t term = f.view.state.term;
    for (unsigned i = 1; i <= PROBATION_MISSES; i++) {
        assert_int_equal(probations_note_failed_transfer(&f.all, SICK, f.now_ms, term),
                         i == PROBATION_MISSES);
    }
    elect(OTHER);
    assert_true(probations_note_failed_transfer(&f.all, SICK, f.now_ms, term));
    assert_int_equal(sick().left_ms, FIRST_MS);
    hand_to(SICK);
    assert_int_equal(sick().left_ms, 0);
}

static void relapses_fade_and_end_with_the_membership(void **state)
{
    (void)state;
    fail_as_leader(2);
    pass(FIRST_MS + PROBATION_FORGIVE_MS);
    assert_int_equal(sick().relapses, 1);
    member(SICK)->role = REPLICA_MEMBER_STRANGER;
    pass(TICK_MS);
    assert_int_equal(sick().relapses, 0);
}

static void a_doubtful_successor_comes_last_and_gets_few_tries(void **state)
{
    (void)state;
    member(SICK)->match_index = 1;
    assert_int_equal(choose(false), SICK);
    fail_as_leader(2);
    assert_int_equal(choose(false), OTHER);
    member(OTHER)->draining = true;
    for (unsigned i = 0; i < SUCCESSOR_TRIES; i++) {
        assert_int_equal(choose(true), SICK);
        successor_note_try(&f.tries, SICK);
    }
    assert_int_equal(choose(true), 0);
    member(OTHER)->short_of_space = true;
    assert_int_equal(choose(true), OTHER);
    assert_int_equal(choose(false), 0);
    pass(FIRST_MS);
    assert_int_equal(choose(true), SICK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(the_wait_grows_from_the_second_relapse_to_its_limit, begin),
        cmocka_unit_test_setup(a_handover_is_a_relapse_only_for_a_faulty_disk, begin),
        cmocka_unit_test_setup(an_absence_restarts_a_probation_but_begins_none, begin),
        cmocka_unit_test_setup(lag_restarts_a_probation_only_if_it_lasts, begin),
        cmocka_unit_test_setup(a_replica_that_was_frozen_or_isolated_blames_no_other, begin),
        cmocka_unit_test_setup(failed_transfers_count_and_a_successful_one_ends_the_wait, begin),
        cmocka_unit_test_setup(relapses_fade_and_end_with_the_membership, begin),
        cmocka_unit_test_setup(a_doubtful_successor_comes_last_and_gets_few_tries, begin),
    };
    return cmocka_run_group_tests_name("probation", tests, NULL, NULL);
}
