/* When a group can do without one of its members: each condition on its own. */
#include "tests/support/test.h"

#include "broker/host/rules/group_spare.h"

enum { ELECTION_MS = 200, COMMIT = 5000, DAMAGED = 2 };

static struct replica_view leader;
static struct replica_member_view *other = &leader.members[2];

/* Member 1 leads, members 2 and 3 vote, 4 does not. */
static int set_up(void **state)
{
    (void)state;
    leader = (struct replica_view){
        .state = {.role = REPLICA_LEADER, .term = 3, .leader_id = 1},
        .commit_index = COMMIT,
        .member_count = 4,
    };
    for (size_t i = 0; i < 4; i++) {
        leader.members[i] = (struct replica_member_view){
            .id = i + 1,
            .role = i < 3 ? REPLICA_MEMBER_VOTER : REPLICA_MEMBER_STANDBY,
            .connected = i < 3,
            .match_index = i < 3 ? COMMIT : 0,
        };
    }
    return 0;
}

static bool can_spare(uint64_t id)
{
    return group_can_spare(&leader, id, ELECTION_MS);
}

static void one_goes_when_the_others_have_all(void **state)
{
    (void)state;
    assert_true(can_spare(DAMAGED));
    assert_true(can_spare(1)); // The leader itself, once it has handed over.
    leader.members[DAMAGED - 1].connected = false;
    leader.members[DAMAGED - 1].match_index = 0;
    assert_true(can_spare(DAMAGED));
    assert_false(can_spare(3));
}

static void one_stays_while_another_is_away_or_silent(void **state)
{
    (void)state;
    other->connected = false;
    assert_false(can_spare(DAMAGED));
    other->connected = true;
    other->last_contact_ms_ago = 4 * ELECTION_MS - 1;
    assert_true(can_spare(DAMAGED));
    other->last_contact_ms_ago = 4 * ELECTION_MS;
    assert_false(can_spare(DAMAGED));
}

/* It is back, but what was acknowledged meanwhile is on two disks only. */
static void one_stays_until_another_has_caught_up(void **state)
{
    (void)state;
    other->match_index = COMMIT - 17;
    assert_false(can_spare(DAMAGED));
    other->match_index = COMMIT - 16;
    assert_true(can_spare(DAMAGED));
}

/* Who was dead has been removed: the damaged one is half of what is left. */
static void none_of_two_can_go(void **state)
{
    (void)state;
    other->role = REPLICA_MEMBER_STRANGER;
    assert_false(can_spare(DAMAGED));
    assert_false(can_spare(1));
}

static void only_a_leader_knows(void **state)
{
    (void)state;
    leader.state.role = REPLICA_FOLLOWER;
    assert_false(can_spare(DAMAGED));
    leader.state.role = REPLICA_ELECTED;
    assert_false(can_spare(DAMAGED));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(one_goes_when_the_others_have_all, set_up),
        cmocka_unit_test_setup(one_stays_while_another_is_away_or_silent, set_up),
        cmocka_unit_test_setup(one_stays_until_another_has_caught_up, set_up),
        cmocka_unit_test_setup(none_of_two_can_go, set_up),
        cmocka_unit_test_setup(only_a_leader_knows, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
