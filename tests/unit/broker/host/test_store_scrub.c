#include "tests/support/test.h"

#include "broker/host/storage/store_scrub.h"

enum { DAY_MS = 24 * 3600 * 1000 };

static void the_rest_grows_with_the_pass_up_to_a_day(void **state)
{
    (void)state;
    assert_int_equal(store_scrub_rest_ms(0, 3), 10000);
    assert_int_equal(store_scrub_rest_ms(2000, 3), 210000);
    assert_int_equal(store_scrub_rest_ms(DAY_MS / 100, 64), DAY_MS);
}

static void many_small_stores_share_one_pass_a_second(void **state)
{
    (void)state;
    assert_int_equal(store_scrub_rest_ms(0, 10), 10000);
    assert_int_equal(store_scrub_rest_ms(0, 64), 64000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_rest_grows_with_the_pass_up_to_a_day),
        cmocka_unit_test(many_small_stores_share_one_pass_a_second),
    };
    return cmocka_run_group_tests_name("store_scrub", tests, NULL, NULL);
}
