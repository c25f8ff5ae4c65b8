/* A serial is applied once, in its order, and doubt is never taken for "not stored". */
#include "broker/machine/queues/senders.h"
#include "common/base/cluster/feature_level.h"
#include "tests/support/machine_driver.h"
#include "tests/support/test.h"

enum { SHOP = 7, OTHER = 8 };

static struct driver driver;
static const struct driver_message order = {.topic = "Orders", .body_size = 10};

static void raise_level(void)
{
    entry_put_feature_level(&driver.entry, FEATURE_LEVEL_4);
    (void)driver_apply(&driver);
}

static int setup_old(void **state)
{
    (void)state;
    driver_open(&driver, NULL);
    return (int)driver_put_topic(&driver, order.topic, 1).status;
}

static int setup(void **state)
{
    int result = setup_old(state);
    raise_level();
    return result;
}

static int teardown(void **state)
{
    (void)state;
    driver_restart_unchanged(&driver);
    driver_close(&driver);
    return 0;
}

static struct operation_result send_as(struct serial serial)
{
    driver_message(&driver, &order);
    entry_put(&driver.entry, OPERATION_SERIAL, &serial);
    return driver_apply(&driver);
}

#define SEND(...) send_as((struct serial){.sender = SHOP, __VA_ARGS__})

static int64_t stored(void)
{
    return machine_queue_find(driver.machine, slice_text(order.topic), 0)->offset_next;
}

static void pass(uint64_t ms)
{
    driver.time_ms += ms;
    entry_put_tick(&driver.entry);
    (void)driver_apply(&driver);
}

static void fill(uint64_t sender, uint64_t sender_step, uint64_t count)
{
    for (uint64_t i = 0; i < count; i++) {
        entry_put_tick(&driver.entry);
        entry_put(&driver.entry, OPERATION_SERIAL,
                  &(struct serial){.sender = sender + i * sender_step, .sequence = 2 + i});
        if (i % 1024 == 1023) {
            assert_int_equal(driver_apply(&driver).status, STATUS_OK);
        }
    }
}

static void a_repeat_gets_the_first_result_also_after_a_restart(void **state)
{
    (void)state;
    struct operation_result second = SEND(.sequence = 2);
    struct operation_result first = SEND(.sequence = 1, .age_ms = 400);
    assert_false(first.repeated);
    driver_restart_unchanged(&driver);
    struct operation_result again = SEND(.sequence = 2, .age_ms = 400);
    assert_true(again.status == STATUS_OK && again.repeated);
    assert_int_equal(again.message.position, second.message.position);
    assert_int_equal(SEND(.sequence = 1, .age_ms = 500).message.queue_offset, 1);
    assert_int_equal(send_as((struct serial){.sender = OTHER, .sequence = 2}).status, STATUS_OK);
    assert_int_equal(stored(), 3);
}

static void a_late_or_copied_first_attempt_is_neither_stored_nor_acknowledged(void **state)
{
    (void)state;
    (void)SEND(.sequence = 5, .settled = 5);
    assert_int_equal(SEND(.sequence = 5).status, STATUS_SERIAL_TAKEN);
    assert_int_equal(SEND(.sequence = 4).status, STATUS_SERIAL_TAKEN);
    assert_int_equal(SEND(.sequence = 4, .age_ms = 1).status, STATUS_SERIAL_FORGOTTEN);
    assert_int_equal(stored(), 1);
}

static void a_send_does_not_overtake_the_one_that_it_names(void **state)
{
    (void)state;
    assert_int_equal(SEND(.sequence = 2, .settled = 1, .after = 1).status, STATUS_OUT_OF_ORDER);
    assert_int_equal(SEND(.sequence = 1, .settled = 1).message.queue_offset, 0);
    assert_int_equal(SEND(.sequence = 2, .settled = 1, .after = 1).message.queue_offset, 1);
    assert_int_equal(SEND(.sequence = 4, .settled = 4, .after = 3).message.queue_offset, 2);
}

static void a_probe_finds_the_message_or_keeps_it_out(void **state)
{
    (void)state;
    (void)SEND(.sequence = 1);
    assert_int_equal(SEND(.sequence = 1, .age_ms = 1, .probe = true).status, STATUS_OK);
    assert_int_equal(SEND(.sequence = 2, .age_ms = 1, .probe = true).status, STATUS_NOT_STORED);
    assert_int_equal(SEND(.sequence = 2).status, STATUS_SERIAL_TAKEN);
    assert_int_equal(SEND(.sequence = 2, .age_ms = 1).status, STATUS_NOT_STORED);
    assert_int_equal(stored(), 1);
}

static void an_attempt_from_before_the_upgrade_stays_unknown(void **state)
{
    (void)state;
    (void)driver_send(&driver, &order);
    raise_level();
    pass(10000);
    driver_restart_unchanged(&driver);
    assert_int_equal(SEND(.sequence = 1, .age_ms = 10000).status, STATUS_SERIAL_FORGOTTEN);
    assert_int_equal(SEND(.sequence = 2, .age_ms = 500).status, STATUS_OK);
}

static void too_many_senders_cause_doubt_and_no_duplicate(void **state)
{
    (void)state;
    (void)SEND(.sequence = 1);
    fill(OTHER, 1, SENDERS_MAX);
    driver_restart_unchanged(&driver);
    assert_int_equal(driver_rows(&driver, KEY_SENDER), SENDERS_MAX + 1);
    assert_int_equal(SEND(.sequence = 1, .age_ms = 500).status, STATUS_SERIAL_FORGOTTEN);
    assert_int_equal(SEND(.sequence = 2).status, STATUS_OK);
}

static void too_many_results_cause_doubt_and_no_duplicate(void **state)
{
    (void)state;
    (void)SEND(.sequence = 1);
    fill(SHOP, 0, SENDER_RESULTS_MAX);
    assert_int_equal(SEND(.sequence = 1, .age_ms = 500).status, STATUS_SERIAL_FORGOTTEN);
}

static void an_idle_sender_expires_but_not_by_one_step_of_the_clock(void **state)
{
    (void)state;
    (void)SEND(.sequence = 1);
    pass(4 * (uint64_t)SENDER_IDLE_MAX_MS);
    assert_true(SEND(.sequence = 1, .age_ms = 500).repeated);
    driver_restart_unchanged(&driver);
    pass(2 * (uint64_t)SERIAL_AGE_MAX_MS);
    assert_int_equal(SEND(.sequence = 1, .age_ms = SERIAL_AGE_MAX_MS + 1).status,
                     STATUS_SERIAL_FORGOTTEN);
}

static void only_a_whole_and_consistent_text_is_a_serial(void **state)
{
    (void)state;
    static const char *const wrong[] = {"",
                                        "serial ",
                                        "serial 310 7 2 1 0 0",
                                        "serial 310 7 2 1 0 0 0 0",
                                        "serial 310 0 2 1 0 0 0",
                                        "serial 310 7 2 3 0 0 0",
                                        "serial 310 7 2 1 2 0 0",
                                        "serial 310 7 2 1 0 -1 0",
                                        "serial 310 7 2 1 0 0 1",
                                        "serial 310 7 2 1 0 4294967296 0"};
    char text[SERIAL_TEXT_SIZE];
    struct serial serial;
    int32_t code = 0;
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        assert_false(serial_parse(slice_text(wrong[i]), &serial, &code));
    }
    assert_true(serial_parse(slice_text("serial 310 7 5 3 4 250 1"), &serial, &code));
    assert_true(serial.sequence == 5 && serial.settled == 3 && serial.after == 4);
    assert_true(slice_equals_text(serial_format(&serial, code, text), "serial 310 7 5 3 4 250 1"));
}

#define AT_LEVEL_4(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        AT_LEVEL_4(a_repeat_gets_the_first_result_also_after_a_restart),
        AT_LEVEL_4(a_late_or_copied_first_attempt_is_neither_stored_nor_acknowledged),
        AT_LEVEL_4(a_send_does_not_overtake_the_one_that_it_names),
        AT_LEVEL_4(a_probe_finds_the_message_or_keeps_it_out),
        cmocka_unit_test_setup_teardown(an_attempt_from_before_the_upgrade_stays_unknown, setup_old,
                                        teardown),
        AT_LEVEL_4(too_many_senders_cause_doubt_and_no_duplicate),
        AT_LEVEL_4(too_many_results_cause_doubt_and_no_duplicate),
        AT_LEVEL_4(an_idle_sender_expires_but_not_by_one_step_of_the_clock),
        cmocka_unit_test(only_a_whole_and_consistent_text_is_a_serial),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
