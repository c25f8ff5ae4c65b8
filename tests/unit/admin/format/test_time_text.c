/* time_text: times and durations on the command line. */
#include "tests/support/test.h"

#include "admin/format/time_text.h"

#include <stdlib.h>
#include <time.h>

#define NOW INT64_C(1700000000000) /* 2023-11-14T22:13:20Z */

static void times_are_read(void **state)
{
    (void)state;
    const struct {
        const char *text;
        int64_t ms;
    } cases[] = {
        {"1970-01-01T00:00:00Z", 0},
        {"0", 0},
        {"1700000000123", NOW + 123},
        {"1700000000", NOW},
        {"2023-11-14T22:13:20Z", NOW},
        {" 2023-11-14 22:13:20.123456 UTC\n", NOW + 123},
        {"2023-11-14T22:13:20,5z", NOW + 500},
        {"2023-11-15T06:13:20+08:00", NOW},
        {"2023-11-14 16:43:20 -0530", NOW},
        {"2023-11-14T23:13+01", NOW - 20000},
        {"2023-11-14#23:13:20:123", NOW + 123},
        {"2023/07/01 02:00", 1688169600000},
        {"2023-11-14", 1699916400000},
        {"today", 1699916400000},
        {"Yesterday", 1699830000000},
        {"2024-02-29T12:00:00Z", 1709208000000},
        {"2100-03-01T00:00:00Z", 4107542400000},
        {"now", NOW},
        {"15m", NOW + 900000},
        {"in 2 days", NOW + 172800000},
        {"1h 30m ago", NOW - 5400000},
        {"1H30M ago", NOW - 5400000},
        {"5MIN", NOW + 300000},
        {"-1.5s", NOW - 1500},
    };
    int64_t ms = -1;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        if (time_read(cases[i].text, TIME_FUTURE, NOW, &ms) != NULL || ms != cases[i].ms) {
            fail_msg("%s gave %lld", cases[i].text, (long long)ms);
        }
    }
    assert_null(time_read("15m", TIME_PAST, NOW, &ms));
    assert_int_equal(ms, NOW - 900000);
}

static void implausible_and_ambiguous_times_are_rejected(void **state)
{
    (void)state;
    const char *const wrong[] = {
        "",
        "-1",
        "3600",
        "20231114",
        "20231114221320",
        "1700000000000000",
        "99999999999999999999",
        "11/10/2023",
        "noon",
        "1M", // Months or minutes.
        "6 M ago",
        "-1M2d",
        "ago",
        "5 parsecs ago",
        "100000d ago",
        "in 1h",
        "tomorrow",
        "2023-11-14T22:13:20Zx",
        "2023-11-14T22:13:20+01:",
        "2023-11-14T22:13:20+25",
        "2023-11-14T22:13:20 CET",
        "2023-02-29T00:00:00Z",
        "2023-02-29",
        "2023-13-01T00:00:00Z",
        "2023-01-00T00:00:00Z",
        "2023-01-01T24:00:00Z",
        "2023-01-01T00:00:60Z",
        "2023-03-26 02:30", // Skipped by summer time,
        "2023-10-29 02:30", // and repeated.
        "1969-12-31T23:59:59Z",
    };
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        int64_t ms;
        if (time_read(wrong[i], TIME_PAST, NOW, &ms) == NULL) {
            fail_msg("%s was taken", wrong[i]);
        }
    }
}

static void a_limit_may_be_an_open_end(void **state)
{
    (void)state;
    const char *const ends[] = {"1", "32503680000000", "253402300799000"};
    const char *const slips[] = {"3600", "20231114221320", "1700000000000000"};
    for (size_t i = 0; i < 3; i++) {
        int64_t ms;
        assert_null(time_read(ends[i], TIME_LIMIT, NOW, &ms));
        assert_int_equal(ms, strtoll(ends[i], NULL, 10));
        assert_non_null(time_read(slips[i], TIME_LIMIT, NOW, &ms));
    }
}

static void durations_need_units(void **state)
{
    (void)state;
    int64_t ms;
    assert_true(duration_parse("1d2h3m4s5ms", &ms));
    assert_int_equal(ms, 93784005);
    const char *const wrong[] = {"", "5", "1h30", "h", "-5s", "0.5ms", "1..5s", "5 "};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        assert_false(duration_parse(wrong[i], &ms));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(times_are_read),
        cmocka_unit_test(implausible_and_ambiguous_times_are_rejected),
        cmocka_unit_test(a_limit_may_be_an_open_end),
        cmocka_unit_test(durations_need_units),
    };
    setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
    tzset();
    return cmocka_run_group_tests_name("time_text", tests, NULL, NULL);
}
