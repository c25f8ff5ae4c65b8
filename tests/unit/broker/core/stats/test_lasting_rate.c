/* Which rates a forecast may rely on. */
#include "tests/support/test.h"

#include "broker/core/stats/lasting_rate.h"

enum { STEP_S = 10, MINUTE_S = 60, HOUR_S = 3600, DAY_S = 24 * HOUR_S };

static struct lasting_rate flow(struct rates *rates, uint64_t seconds, uint64_t per_second)
{
    for (uint64_t i = 0; i < seconds; i += STEP_S) {
        if (per_second > 0) {
            rates_add(rates, RATE_TOPIC_PUT_SIZE, slice_text("T"), per_second * STEP_S);
        }
        rates_tick(rates, rates->sampled_ms + (UINT64_C(1000) * STEP_S));
    }
    return lasting_rate(rates, RATE_TOPIC_PUT_SIZE, slice_text("T"));
}

static void a_burst_never_counts_whenever_it_comes(void **state)
{
    (void)state;
    static const uint64_t ages_s[] = {0, MINUTE_S, HOUR_S - STEP_S, DAY_S - STEP_S};
    for (size_t i = 0; i < sizeof ages_s / sizeof ages_s[0]; i++) {
        for (uint64_t usual = 0; usual <= 100; usual += 100) {
            struct rates rates = {.sampled_ms = 1};
            flow(&rates, ages_s[i], usual);
            flow(&rates, STEP_S + STEP_S, 2000000);
            for (int s = 0; s < DAY_S + 2 * HOUR_S; s += STEP_S) {
                assert_true(flow(&rates, STEP_S, usual).per_second < (double)usual + 1);
            }
            rates_close(&rates);
        }
    }
}

static void assert_rate(struct lasting_rate rate, uint64_t per_second, bool brief)
{
    assert_in_range((uint64_t)rate.per_second, per_second * 9 / 10, per_second * 11 / 10);
    assert_int_equal(rate.brief, brief);
}

static void a_rate_is_brief_until_it_has_lasted(void **state)
{
    (void)state;
    struct rates rates = {.sampled_ms = 1};
    flow(&rates, DAY_S, 0);
    assert_rate(flow(&rates, MINUTE_S, 100), 100, true);
    assert_rate(flow(&rates, HOUR_S, 100), 100, false);
    assert_rate(flow(&rates, DAY_S / 2, 100), 100, false);
    assert_rate(flow(&rates, MINUTE_S, 10000), 10000, true);
    assert_rate(flow(&rates, HOUR_S, 10000), 10000, false);
    assert_rate(flow(&rates, HOUR_S + HOUR_S, 0), 0, false);
    rates_close(&rates);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_burst_never_counts_whenever_it_comes),
        cmocka_unit_test(a_rate_is_brief_until_it_has_lasted),
    };
    return cmocka_run_group_tests_name("lasting_rate", tests, NULL, NULL);
}
