/* Default bounds follow the host, and never fall below those of earlier releases. */
#include "tests/support/test.h"

#include "broker/core/config/settings.h"

static void expect_bounds(const char *setting, uint64_t gib, uint64_t descriptors,
                          uint32_t connections, uint32_t held_pulls)
{
    static struct settings settings;
    struct log log;
    log_init(&log, stderr, LOG_ERROR, "test");
    assert_int_equal(settings_load(&settings, NULL, &setting, 1, &log), STATUS_OK);
    settings_fit_host(&settings, gib << 30, descriptors);
    assert_int_equal(settings.connections_max, connections);
    assert_int_equal(settings.held_pulls_max, held_pulls);
    settings_close(&settings);
}

static void defaults_follow_memory_and_descriptors(void **state)
{
    (void)state;
    expect_bounds("groups=a;b;c", 16, 1048576, 65536, 1431655);
    expect_bounds("groups=a;b;c", 2, 1048576, 17895, 178956);
    expect_bounds("groups=a", 1024, 20000, 20000, 2000000);
}

static void a_small_or_unknown_host_keeps_the_released_defaults(void **state)
{
    (void)state;
    expect_bounds("groups=a;b;c", 1, 1024, 10000, 100000);
    expect_bounds("groups=a", 0, 0, 10000, 100000);
}

static void a_setting_stands(void **state)
{
    (void)state;
    expect_bounds("maxConnections=10000", 16, 1048576, 10000, 2000000);
    expect_bounds("maxHeldPulls=0", 16, 1048576, 65536, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(defaults_follow_memory_and_descriptors),
        cmocka_unit_test(a_small_or_unknown_host_keeps_the_released_defaults),
        cmocka_unit_test(a_setting_stands),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
