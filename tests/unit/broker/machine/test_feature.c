#include "broker/machine/state/feature.h"
#include "tests/support/machine_fixture.h"

#include <stdlib.h>

static void level_1_has_no_row_and_a_raised_level_survives_a_restart(void **state)
{
    (void)state;
    driver_restart_unchanged(&driver);
    assert_int_equal(machine_feature_level(driver.machine), FEATURE_LEVEL_1);
    assert_int_equal(driver_rows(&driver, KEY_FEATURE_LEVEL), 0);

    entry_put_feature_level(&driver.entry, FEATURE_LEVEL_2);
    assert_int_equal(driver_apply(&driver).status, STATUS_OK);
    driver_restart_unchanged(&driver);
    assert_int_equal(machine_feature_level(driver.machine), FEATURE_LEVEL_2);
}

static void a_late_proposal_of_a_lower_level_changes_nothing(void **state)
{
    (void)state;
    entry_put_feature_level(&driver.entry, FEATURE_LEVEL_4);
    entry_put_feature_level(&driver.entry, FEATURE_LEVEL_3);
    driver_apply(&driver);
    assert_int_equal(machine_feature_level(driver.machine), FEATURE_LEVEL_4);
}

static void an_unsupported_level_does_not_decode(void **state)
{
    (void)state;
    struct entry_reader reader;
    struct operation operation;
    entry_put_feature_level(&driver.entry, FEATURE_LEVEL_SUPPORTED);
    driver.entry.data[driver.entry.size - 1]++;
    assert_int_equal(entry_reader_init(&reader, buf_slice(&driver.entry)), STATUS_OK);
    assert_int_equal(entry_reader_next(&reader, &operation), STATUS_MALFORMED);
}

static void a_store_of_a_later_level_is_rejected_and_not_called_corrupt(void **state)
{
    (void)state;
    const uint8_t row[4] = {FEATURE_LEVEL_SUPPORTED + 1};
    struct key key = key_family_first(KEY_FEATURE_LEVEL);
    struct kv_batch *batch = kv_batch_new();
    kv_batch_put(batch, key_slice(&key), slice_of(row, sizeof row));
    assert_int_equal(kv_write(driver.kv, batch), STATUS_OK);
    kv_batch_free(batch);

    struct machine *machine = NULL;
    char *error = NULL;
    assert_int_equal(machine_open(driver.kv, NULL, &machine, &error), STATUS_REFUSED);
    assert_non_null(strstr(error, "upgrade"));
    free(error);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ORDERS_TEST(level_1_has_no_row_and_a_raised_level_survives_a_restart),
        ORDERS_TEST(a_late_proposal_of_a_lower_level_changes_nothing),
        ORDERS_TEST(an_unsupported_level_does_not_decode),
        ORDERS_TEST(a_store_of_a_later_level_is_rejected_and_not_called_corrupt),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
