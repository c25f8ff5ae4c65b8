/* What a follower shows of a handover between two other members. */
#include "tests/support/test.h"

#include "tests/unit/raft-glue/replica/replica_fixture.h"

/* Otherwise the former leader would seem to lose the new term without a handover. */
static void r25_a_new_term_has_no_leader_until_one_is_heard(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f, 3, 3);
    fixture_append(&f, 2, 2, 1, 1, 1, NULL, 0);
    assert_int_equal(replica_state(f.replica).leader_id, 2);

    struct raft_message request = fixture_vote_request(3, 3, 1, 1);
    request.request_vote.disrupt_leader = true;
    fixture_receive(&f, 3, request);
    assert_int_equal(replica_state(f.replica).term, 3);
    assert_int_equal(replica_state(f.replica).leader_id, 0);

    fixture_append(&f, 3, 3, 1, 1, 1, NULL, 0);
    assert_int_equal(replica_state(f.replica).leader_id, 3);
    assert_int_equal(replica_handover_term(f.replica), 2);
    fixture_write(&f);
    fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(r25_a_new_term_has_no_leader_until_one_is_heard),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
