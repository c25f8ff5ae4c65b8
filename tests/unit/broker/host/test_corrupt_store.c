/* What a running replica decides when its store turns out to be corrupt. */
#include "tests/support/test.h"

#include "broker/host/group_internal.h"

#include <stdlib.h>

static struct group_host *host;

static int set_up(void **state)
{
    (void)state;
    host = mem_zalloc(sizeof *host);
    log_init(&host->log, stdout, LOG_ERROR, "broker-a");
    host->kv = kv_open_memory();
    host->data.others = 2;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    kv_close(host->kv);
    free(host);
    return 0;
}

static void expect_recovery(enum recovery expected)
{
    group_look_at_store(host, clock_monotonic_ms(clock_system()));
    assert_int_equal(host->recovery, expected);
}

static void it_is_rebuilt_without_a_restart(void **state)
{
    (void)state;
    expect_recovery(RECOVERY_NONE);
    kv_note_damage(host->kv);
    expect_recovery(RECOVERY_STORE_CORRUPT);
}

static void it_stays_if_the_other_voters_are_no_longer_a_majority(void **state)
{
    (void)state;
    kv_note_damage(host->kv);
    expect_recovery(RECOVERY_STORE_CORRUPT);
    host->data.others = 1;
    expect_recovery(RECOVERY_NONE);
    assert_true(host->rebuild.postponed);
}

static void the_backoff_holds_only_while_it_takes_checkpoints(void **state)
{
    (void)state;
    host->rebuild.due_ms = INT64_MAX;
    kv_note_damage(host->kv);
    expect_recovery(RECOVERY_NONE);
    assert_true(host->rebuild.postponed);
    host->checkpointer.given_up = true;
    expect_recovery(RECOVERY_STORE_CORRUPT);
}

#define STORE_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORE_TEST(it_is_rebuilt_without_a_restart),
        STORE_TEST(it_stays_if_the_other_voters_are_no_longer_a_majority),
        STORE_TEST(the_backoff_holds_only_while_it_takes_checkpoints),
    };
    return cmocka_run_group_tests_name("corrupt_store", tests, NULL, NULL);
}
