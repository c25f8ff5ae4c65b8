/* When the open batch becomes an entry. */
#include "tests/support/test.h"

#include "broker/host/rules/gathering.h"

static void a_lone_request_waits_for_one_iteration_only(void **state)
{
    (void)state;
    struct gathering gathering = {0};
    for (int request = 0; request < 3; request++) {
        assert_int_equal(gathering_decide(&gathering, 100, false), GATHER_LOOK_AGAIN);
        assert_int_equal(gathering_decide(&gathering, 100, false), GATHER_PROPOSE);
    }
}

static void a_small_batch_grows_until_the_write_ends(void **state)
{
    (void)state;
    struct gathering gathering = {0};
    for (size_t size = 1; size < 100; size++) {
        assert_int_equal(gathering_decide(&gathering, size, true), GATHER_AWAIT_WRITE);
    }
    assert_int_equal(gathering_decide(&gathering, 100, false), GATHER_LOOK_AGAIN);
    assert_int_equal(gathering_decide(&gathering, 100, false), GATHER_PROPOSE);
}

static void a_trickle_cannot_keep_a_batch_open(void **state)
{
    (void)state;
    struct gathering gathering = {0};
    for (size_t size = 1; size <= GATHER_LOOKS_MAX; size++) {
        assert_int_equal(gathering_decide(&gathering, size, false), GATHER_LOOK_AGAIN);
    }
    assert_int_equal(gathering_decide(&gathering, 100, false), GATHER_PROPOSE);
}

static void a_large_batch_waits_for_nothing(void **state)
{
    (void)state;
    struct gathering gathering = {0};
    assert_int_equal(gathering_decide(&gathering, GATHER_SIZE - 1, true), GATHER_AWAIT_WRITE);
    assert_int_equal(gathering_decide(&gathering, GATHER_SIZE, true), GATHER_PROPOSE);
    assert_int_equal(gathering_decide(&gathering, GATHER_SIZE, false), GATHER_PROPOSE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lone_request_waits_for_one_iteration_only),
        cmocka_unit_test(a_small_batch_grows_until_the_write_ends),
        cmocka_unit_test(a_trickle_cannot_keep_a_batch_open),
        cmocka_unit_test(a_large_batch_waits_for_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
