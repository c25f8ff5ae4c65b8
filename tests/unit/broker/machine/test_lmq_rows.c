/* The rows of LMQs: apply finds them resident after a restart, and none is left behind. */
#include "tests/support/test.h"

#include "broker/features/lite/state/lite_state.h"
#include "common/base/cluster/feature_level.h"
#include "common/remoting/message.h"
#include "tests/support/machine_driver.h"

#define DOOR "%LMQ%home%door"
#define READER "%LMQ%sensor-4"

static struct driver driver;
static const struct lite_place door = {.name = {(const uint8_t *)DOOR, sizeof DOOR - 1}};

/* With nothing resident. The driver fails if apply has to read the store. */
static struct operation_result apply_cold(void)
{
    driver_restart_unchanged(&driver);
    struct operation_result first = driver_apply(&driver);
    for (uint32_t i = 0; i < driver.result_count; i++) {
        assert_int_equal(driver.results[i].status, STATUS_OK);
    }
    return first;
}

static int open_driver(void **state)
{
    (void)state;
    driver_open(&driver, NULL);
    entry_put_feature_level(&driver.entry, FEATURE_LEVEL_4);
    (void)driver_apply(&driver);
    assert_int_equal(driver_put_topic(&driver, "Mqtt", 1).status, STATUS_OK);
    return 0;
}

static int close_driver(void **state)
{
    (void)state;
    driver_close(&driver);
    return 0;
}

static uint64_t send_delayed(void)
{
    const struct message message = {.topic = slice_text("Mqtt"),
                                    .prepared_offset = DELAYED_PREPARED_OFFSET,
                                    .properties = slice_text("INNER_MULTI_DISPATCH\1" DOOR "\2")};
    size_t begin = entry_operation_begin(&driver.entry, OPERATION_DELAYED);
    entry_put_delay(&driver.entry, &(struct delay){.ms = 1});
    message_encode(&message, &driver.entry);
    entry_operation_end(&driver.entry, begin);
    return apply_cold().message.position;
}

static void fire(uint64_t position)
{
    driver_restart_unchanged(&driver);
    assert_int_equal(driver_fire(&driver, position).status, STATUS_OK);
}

static void put_seek(enum lite_seek_action action, int64_t offset)
{
    entry_put_lite(&driver.entry, OPERATION_LITE_SEEK,
                   &(struct operation_lite){.action = (uint8_t)action,
                                            .offset = offset,
                                            .names = door.name,
                                            .group = slice_text(READER)});
}

static struct lite_cursor cursor_now(struct lite_queue *queue)
{
    struct lite_cursor cursor;
    driver_restart_unchanged(&driver);
    assert_int_equal(lite_cursor_read(driver.machine, door, slice_text(READER), queue, &cursor),
                     STATUS_OK);
    return cursor;
}

static void a_cursor_that_is_stored_behind_its_deletion_stays(void **state)
{
    struct lite_queue queue;
    (void)state;
    fire(send_delayed());
    fire(send_delayed());
    put_seek(LITE_SEEK_RESET, 2);
    (void)apply_cold();
    assert_true(cursor_now(&queue).moved);
    entry_put_group_delete(&driver.entry,
                           &(struct operation_group_delete){slice_text(READER), true});
    put_seek(LITE_SEEK_COMMIT, 1);
    (void)apply_cold();
    assert_int_equal(cursor_now(&queue).offset, 1);
}

static void deletions_leave_no_row(void **state)
{
    struct lite_queue queue;
    (void)state;
    fire(send_delayed());
    (void)send_delayed();
    put_seek(LITE_SEEK_COMMIT, 1);
    entry_put_topic_delete(&driver.entry, slice_text("Mqtt"));
    entry_put_lite(&driver.entry, OPERATION_LITE_SWEEP,
                   &(struct operation_lite){.names = door.name});
    (void)apply_cold();
    assert_int_equal(cursor_now(&queue).offset, 1);
    assert_int_equal(queue.first, 1);
    entry_put_lite(&driver.entry, OPERATION_LITE_SWEEP,
                   &(struct operation_lite){.action = LITE_SWEEP_DELETE,
                                            .version = queue.born_position,
                                            .names = door.name});
    (void)apply_cold();
    driver_restart_unchanged(&driver);
    for (const char *family = "LMNOPnv"; *family != '\0'; family++) {
        assert_int_equal(driver_rows(&driver, (enum key_family) * family), 0);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, open_driver, close_driver)
    const struct CMUnitTest tests[] = {
        TEST(a_cursor_that_is_stored_behind_its_deletion_stays),
        TEST(deletions_leave_no_row),
    };
    return cmocka_run_group_tests_name("lmq rows", tests, NULL, NULL);
}
