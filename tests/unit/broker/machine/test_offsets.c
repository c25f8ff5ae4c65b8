/* machine: consumer groups and their offsets. */
#include "broker/machine/consumers/readers.h"
#include "tests/support/machine_fixture.h"

#include <stdio.h>

static void fill(const char *topic, int32_t queue_id, uint32_t count)
{
    driver_batch(&driver, &(struct driver_message){.topic = topic, .queue_id = queue_id}, count);
    assert_int_equal(driver_apply(&driver).status, STATUS_OK);
}

static void groups_are_created_changed_and_deleted(void **state)
{
    (void)state;
    struct operation_group_put put = {
        .config = {.name = slice_text("g"), .consume_enable = true, .retry_max_times = 16}};
    entry_put_group_put(&driver.entry, &put);
    assert_int_equal(driver_apply(&driver).status, STATUS_OK);
    uint64_t counter = machine_groups_version(driver.machine).counter;
    put.create_only = true;
    put.config.retry_max_times = 3;
    entry_put_group_put(&driver.entry, &put);
    assert_int_equal(driver_apply(&driver).status, STATUS_OK);
    const struct group *group = machine_group_find(driver.machine, slice_text("g"));
    assert_int_equal(group->config.retry_max_times, 16);
    assert_int_equal(machine_groups_version(driver.machine).counter, counter);
    put.create_only = false;
    entry_put_group_put(&driver.entry, &put);
    driver_apply(&driver);
    driver_checkpoint(&driver, true);
    driver_reopen(&driver);
    group = machine_group_find(driver.machine, slice_text("g"));
    assert_int_equal(group->config.retry_max_times, 3);
    assert_true(slice_equals_text(group->config.name, "g"));
    entry_put_group_delete(&driver.entry, &(struct operation_group_delete){slice_text("g"), true});
    assert_int_equal(driver_apply(&driver).status, STATUS_OK);
    assert_null(machine_group_find(driver.machine, slice_text("g")));
    entry_put_group_delete(&driver.entry, &(struct operation_group_delete){slice_text("g"), true});
    assert_int_equal(driver_apply(&driver).status, STATUS_GROUP_UNKNOWN);
    put.config.name = slice_text("");
    entry_put_group_put(&driver.entry, &put);
    assert_int_equal(driver_apply(&driver).status, STATUS_GROUP_INVALID);
}

static int64_t offset_of(const char *group, const char *topic, int32_t queue_id)
{
    int64_t offset = -1;
    bool found = machine_offset_find(driver.machine, slice_text(group), slice_text(topic), queue_id,
                                     &offset);
    return found ? offset : -1;
}

static void a_commit_that_changes_nothing_leaves_the_state_as_it_is(void **state)
{
    (void)state;
    driver_put_topic(&driver, "orders", 2);
    fill("orders", 1, 10);
    driver_commit_offset(&driver, "g", "orders", 1, 10, false);
    driver_put_topic(&driver, "orders", 4);
    fill("orders", 3, 7);
    driver_checkpoint(&driver, true);
    driver_commit_offset(&driver, "g", "orders", 1, 5, false);
    driver_checkpoint(&driver, true);
    uint64_t hash = machine_hash(driver.machine);
    driver_reopen(&driver);
    assert_int_equal(machine_hash(driver.machine), hash);
    driver_commit_offset(&driver, "g", "orders", 3, 7, false);
    assert_int_equal(offset_of("g", "orders", 3), 7);
    assert_int_equal(offset_of("g", "orders", 2), -1);
    assert_int_equal(offset_of("g", "orders", 1), 10);
}

static void offsets_only_rise_unless_reset(void **state)
{
    (void)state;
    driver_put_topic(&driver, "orders", 2);
    fill("orders", 1, 10);
    assert_int_equal(offset_of("g", "orders", 1), -1);
    driver_commit_offset(&driver, "g", "orders", 1, 10, false);
    assert_int_equal(offset_of("g", "orders", 1), 10);
    assert_int_equal(offset_of("g", "orders", 0), -1);
    driver_commit_offset(&driver, "g", "orders", 1, 5, false);
    assert_int_equal(offset_of("g", "orders", 1), 10);
    assert_int_equal(driver_commit_offset(&driver, "g", "orders", 1, -1, true).status, STATUS_OK);
    assert_int_equal(offset_of("g", "orders", 1), 10);
    driver_commit_offset(&driver, "g", "orders", 1, 5, true);
    assert_int_equal(offset_of("g", "orders", 1), 5);
    assert_int_equal(driver_commit_offset(&driver, "g", "orders", 1, INT64_MAX, false).status,
                     STATUS_INVALID_ARGUMENT);
    driver_commit_offset(&driver, "g", "orders", 0, 0, false);
    assert_int_equal(offset_of("g", "orders", 0), 0);
    assert_int_equal(driver_commit_offset(&driver, "g", "nothing", 0, 5, false).status,
                     STATUS_TOPIC_UNKNOWN);
    assert_int_equal(driver_commit_offset(&driver, "g", "orders", 2, 5, false).status,
                     STATUS_QUEUE_INVALID);
    assert_int_equal(driver_commit_offset(&driver, "", "orders", 0, 5, false).status,
                     STATUS_GROUP_INVALID);
}

static bool is_held(const char *group, const char *topic, int32_t queue_id)
{
    int64_t offset;
    return machine_offset_held(driver.machine, slice_text(group), slice_text(topic), queue_id,
                               &offset);
}

/* A consumer goes on where a queue ended that was deleted. */
static void no_offset_is_left_to_messages_that_come_later(void **state)
{
    (void)state;
    driver_put_topic(&driver, "orders", 1);
    fill("orders", 0, 3);
    assert_int_equal(driver_commit_offset(&driver, "g", "orders", 0, 1000, false).status,
                     STATUS_OK);
    assert_int_equal(offset_of("g", "orders", 0), -1);
    driver_commit_offset(&driver, "g", "orders", 0, 3, false);
    assert_int_equal(offset_of("g", "orders", 0), 3);
    // One that was copied from another group, or that an older log left there, gives way.
    driver_commit_offset(&driver, "h", "orders", 0, 1000, true);
    driver_commit_offset(&driver, "h", "orders", 0, 1000, false);
    assert_false(is_held("h", "orders", 0));
    driver_commit_offset(&driver, "h", "orders", 0, 2, false);
    assert_int_equal(offset_of("h", "orders", 0), 2);
}

static void an_offset_that_was_reset_is_held_until_it_is_committed(void **state)
{
    (void)state;
    driver_put_topic(&driver, "orders", 2);
    fill("orders", 0, 11);
    driver_commit_offset(&driver, "g", "orders", 0, 10, false);
    driver_commit_offset(&driver, "g", "orders", 0, 4, true);
    driver_commit_offset(&driver, "h", "orders", 1, 7, true);
    driver_commit_offset(&driver, "g", "orders", 0, 11, false);
    driver_commit_offset(&driver, "g", "orders", 0, 3, false);
    driver_checkpoint(&driver, true);
    uint64_t hash = machine_hash(driver.machine);
    driver_reopen(&driver);
    assert_true(machine_hash(driver.machine) == hash);
    assert_int_equal(offset_of("g", "orders", 0), 4);
    assert_true(is_held("g", "orders", 0) && is_held("h", "orders", 1));
    assert_false(is_held("g", "orders", 1) || is_held("h", "orders", 0));
    driver_commit_offset(&driver, "g", "orders", 0, 4, false);
    assert_false(is_held("g", "orders", 0));
    driver_commit_offset(&driver, "g", "orders", 0, 11, false);
    assert_int_equal(offset_of("g", "orders", 0), 11);
    entry_put_topic_delete(&driver.entry, slice_text("orders"));
    driver_apply(&driver);
    assert_false(is_held("h", "orders", 1));
}

static void one_refused_commit_does_not_harm_the_others(void **state)
{
    (void)state;
    driver_put_topic(&driver, "orders", 1);
    fill("orders", 0, 7);
    struct operation_offsets offsets;
    offsets.count = 2;
    offsets.commits[0] =
        (struct offset_commit){slice_text("g"), slice_text("nothing"), 0, 7, false};
    offsets.commits[1] = (struct offset_commit){slice_text("g"), slice_text("orders"), 0, 7, false};
    entry_put_offsets(&driver.entry, &offsets);
    assert_int_equal(driver_apply(&driver).status, STATUS_OK);
    assert_int_equal(offset_of("g", "orders", 0), 7);
}

static void count_visit(void *context, struct slice group, const struct topic *topic)
{
    int64_t *sum = context;
    int64_t offset;
    for (int32_t id = 0; id < (int32_t)topic->queue_count; id++) {
        if (machine_offset_find(driver.machine, group, name_slice(&topic->name), id, &offset)) {
            *sum += offset * (id + 1);
        }
    }
}

static void offsets_survive_go_with_their_group_and_are_visited(void **state)
{
    (void)state;
    driver_put_topic(&driver, "a", 3);
    driver_put_topic(&driver, "b", 1);
    fill("a", 2, 10);
    fill("a", 0, 1000);
    fill("b", 0, 100);
    driver_commit_offset(&driver, "g", "a", 2, 10, false);
    driver_commit_offset(&driver, "g", "b", 0, 100, false);
    driver_commit_offset(&driver, "h", "a", 0, 1000, false);
    driver_checkpoint(&driver, true);
    driver_reopen(&driver);
    int64_t sum = 0;
    machine_topics_of_group(driver.machine, slice_text("g"), count_visit, &sum);
    assert_int_equal(sum, 10 * 3 + 100);
    sum = 0;
    machine_groups_of_topic(driver.machine, slice_text("a"), count_visit, &sum);
    assert_int_equal(sum, 10 * 3 + 1000);
    entry_put_group_delete(&driver.entry, &(struct operation_group_delete){slice_text("g"), true});
    assert_int_equal(driver_apply(&driver).status, STATUS_OK); // No such group, but its offsets.
    driver_checkpoint(&driver, true);
    driver_reopen(&driver);
    assert_int_equal(offset_of("g", "a", 2), -1);
    assert_int_equal(offset_of("g", "b", 0), -1);
    assert_int_equal(offset_of("h", "a", 0), 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        MACHINE_TEST(groups_are_created_changed_and_deleted),
        MACHINE_TEST(a_commit_that_changes_nothing_leaves_the_state_as_it_is),
        MACHINE_TEST(offsets_only_rise_unless_reset),
        MACHINE_TEST(no_offset_is_left_to_messages_that_come_later),
        MACHINE_TEST(an_offset_that_was_reset_is_held_until_it_is_committed),
        MACHINE_TEST(one_refused_commit_does_not_harm_the_others),
        MACHINE_TEST(offsets_survive_go_with_their_group_and_are_visited),
    };
    return cmocka_run_group_tests_name("offsets", tests, NULL, NULL);
}
