/* How near a group is to losing its majority. */
#include "tests/support/test.h"

#include "broker/host/rules/presence.h"

enum { TIMEOUT_MS = 200 };

static void only_an_older_voter_in_a_bare_majority_hastens_soft_offsets(void **state)
{
    static const struct {
        size_t voters;
        uint32_t levels[5]; /* 0: down. */
        int spare;
        bool exposed;
    } cases[] = {
        {1, {7}, 0, false},
        {3, {7, 6, 6}, 1, false},
        {3, {7, 7, 0}, 0, false},
        {3, {7, 6, 0}, 0, true},
        {3, {7, 0, 0}, -1, false},
        {4, {7, 7, 0, 0}, -1, false},
        {5, {7, 6, 6, 6, 0}, 1, false},
        {5, {7, 7, 6, 0, 0}, 0, true},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct replica_view view = {.member_count = cases[i].voters};
        for (size_t k = 0; k < view.member_count; k++) {
            view.members[k].role = REPLICA_MEMBER_VOTER;
            view.members[k].feature_level = cases[i].levels[k];
        }
        assert_int_equal(presence_spare_voters(&view, TIMEOUT_MS), cases[i].spare);
        assert_int_equal(presence_may_end_unannounced(&view, TIMEOUT_MS), cases[i].exposed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_an_older_voter_in_a_bare_majority_hastens_soft_offsets),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
