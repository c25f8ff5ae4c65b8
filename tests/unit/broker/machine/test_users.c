#include "broker/machine/items/users.h"
#include "tests/support/machine_fixture.h"

static enum status put(uint64_t revision, const char *record)
{
    entry_put_user(&driver.entry,
                   &(struct operation_user_put){slice_text("alice"), revision, slice_text(record)});
    return driver_apply(&driver).status;
}

static const struct stored_user *alice(void)
{
    return machine_user_find(driver.machine, slice_text("alice"));
}

static void a_stale_edit_does_not_undo_a_later_one(void **state)
{
    (void)state;
    assert_int_equal(put(0, "first"), STATUS_OK);
    uint64_t first = alice()->revision;
    driver_restart_unchanged(&driver);
    assert_int_equal(put(first, "second"), STATUS_OK);
    assert_int_equal(put(first, "stale"), STATUS_BUSY);
    driver_restart_unchanged(&driver);
    assert_true(slice_equals_text(alice()->record, "second"));
    uint64_t second = alice()->revision;
    assert_int_equal(put(second, ""), STATUS_OK);
    assert_int_equal(put(second, "revived"), STATUS_BUSY);
    driver_restart_unchanged(&driver);
    assert_null(alice());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ORDERS_TEST(a_stale_edit_does_not_undo_a_later_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
