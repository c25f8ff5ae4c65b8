/* Popped messages beyond the resident ones. The driver keeps no stored row resident. */
#include "broker/machine/consumers/pops.h"
#include "broker/machine/paged/paged.h"
#include "broker/machine/state/feature.h"
#include "tests/support/machine_fixture.h"

#define GROUP slice_text("g")
#define ORDERS slice_text("orders")

enum { NEAR = POPPED_NEAR_PER_QUEUE_MAX, SHORT_MS = 60000, LONG_MS = 3600 * 1000 };

static int64_t stands(void)
{
    int64_t offset = POP_FROM_NOWHERE;
    machine_offset_find(driver.machine, GROUP, ORDERS, 0, &offset);
    return offset;
}

static uint32_t waiting(void)
{
    uint32_t count = machine_popped_count(driver.machine, GROUP, ORDERS, 0);
    assert_int_equal(machine_popped_total(driver.machine), count);
    return count;
}

static struct operation_pop pop_of(int64_t from, int64_t first, int64_t end, uint64_t invisible_ms)
{
    struct operation_pop pop = {.group = GROUP, .topic = ORDERS, .from = from};
    pop.next = end > from ? end : from;
    pop.invisible_ms = invisible_ms;
    for (int64_t at = first; at < end; at++) {
        pop.offsets[pop.count++] = at;
    }
    return pop;
}

/* Sends and pops so many more, in one entry; the time that names their delivery. */
static uint64_t take(uint32_t count, uint64_t invisible_ms)
{
    int64_t from = stands();
    int64_t end = (from < 0 ? 0 : from) + count;
    for (int64_t at = end - count; at < end; at = from) {
        int64_t next = at + POP_OFFSETS_MAX < end ? at + POP_OFFSETS_MAX : end;
        const struct operation_pop pop = pop_of(from, at, next, invisible_ms);
        driver_batch(&driver, &(struct driver_message){.topic = "orders"}, pop.count);
        entry_put_pop(&driver.entry, &pop);
        from = next;
    }
    driver_apply(&driver);
    assert_int_equal(stands(), end);
    driver_checkpoint(&driver, true);
    return machine_clock_ms(driver.machine);
}

/* Fills the resident part with deliveries that are not due for long. */
static uint64_t begin(void)
{
    entry_put_feature_level(&driver.entry, FEATURE_LEVEL_3);
    driver_apply(&driver);
    return take(NEAR, LONG_MS);
}

static enum status ack(int64_t first, int64_t end, uint64_t pop_ms)
{
    for (int64_t at = first; at < end;) {
        struct operation_ack operation = {.group = GROUP, .topic = ORDERS};
        for (; at < end && operation.count < ACKS_MAX; at++) {
            operation.deliveries[operation.count++] = (struct delivery){0, at, pop_ms};
        }
        entry_put_ack(&driver.entry, &operation);
    }
    return driver_apply(&driver).status;
}

static uint32_t due(struct machine_popped *out)
{
    return machine_popped_due(driver.machine, GROUP, ORDERS, 0, driver.time_ms, POP_OFFSETS_MAX,
                              out);
}

static void expect_no_rows(void)
{
    driver_restart_unchanged(&driver);
    assert_int_equal(waiting(), 0);
    assert_int_equal(driver_rows(&driver, KEY_PAGED_POP) + driver_rows(&driver, KEY_TALLY) +
                         driver_rows(&driver, KEY_POPPED),
                     0);
}

static void a_queue_holds_more_than_ten_thousand_and_loads_only_the_near_ones(void **state)
{
    (void)state;
    uint64_t near_ms = begin();
    uint64_t far_ms = take(POPPED_PER_QUEUE_MAX + 100 - NEAR, LONG_MS);
    driver_restart_unchanged(&driver);
    assert_int_equal(waiting(), POPPED_PER_QUEUE_MAX + 100);
    assert_int_equal(driver_rows(&driver, KEY_POPPED), NEAR);
    assert_int_equal(paged_resident_size(driver.machine), 0);
    assert_int_equal(ack(NEAR, NEAR + 1, near_ms), STATUS_NOT_FOUND);
    assert_int_equal(ack(NEAR, POPPED_PER_QUEUE_MAX + 100, far_ms), STATUS_OK);
    assert_int_equal(ack(0, NEAR, near_ms), STATUS_OK);
    expect_no_rows();
}

static void a_paged_delivery_comes_again_when_it_is_due(void **state)
{
    (void)state;
    struct machine_popped found[POP_OFFSETS_MAX];
    begin();
    uint64_t pop_ms = take(3, SHORT_MS);
    const struct operation_invisible later = {
        GROUP, ORDERS, {0, NEAR, pop_ms}, 2 * SHORT_MS, false};
    entry_put_invisible(&driver.entry, &later);
    assert_int_equal(driver_apply(&driver).status, STATUS_OK);
    driver_restart_unchanged(&driver);
    const struct operation_pop again = pop_of(stands(), NEAR + 1, NEAR + 3, LONG_MS);
    entry_put_pop(&driver.entry, &again);
    assert_int_equal(driver_apply(&driver).status, STATUS_STALE);
    assert_int_equal(due(found), 0);
    assert_int_equal(machine_popped_next_ms(driver.machine, GROUP, ORDERS), pop_ms + SHORT_MS);

    driver.time_ms += 2 * SHORT_MS;
    assert_int_equal(due(found), 3);
    assert_true(found[0].offset == NEAR + 1 && found[2].offset == NEAR);
    entry_put_pop(&driver.entry, &again);
    assert_int_equal(driver_apply(&driver).status, STATUS_OK);
    driver_restart_unchanged(&driver);
    assert_int_equal(due(found), 1);
    assert_true(machine_popped_find(driver.machine, GROUP, ORDERS, 0, NEAR + 1, found));
    assert_true(found[0].repeats == 1 && found[0].first_pop_ms == pop_ms);
    assert_int_equal(ack(NEAR + 1, NEAR + 2, pop_ms), STATUS_NOT_FOUND);
    assert_int_equal(driver_rows(&driver, KEY_PAGED_POP), 2 * 3);
}

static bool is_wanted(void *context, uint64_t origin)
{
    return origin == *(const uint64_t *)context;
}

static void a_look_for_one_origin_passes_over_the_others(void **state)
{
    (void)state;
    struct machine_popped found[POP_OFFSETS_MAX];
    begin();
    uint64_t pop_ms = take(2000, LONG_MS);
    for (int64_t at = NEAR; at < NEAR + 2000; at++) {
        const struct operation_release release = {{GROUP, ORDERS, {0, at, pop_ms}, 0, false},
                                                  at < NEAR + 1999 ? 7 : 9};
        entry_put_release(&driver.entry, &release);
    }
    driver_apply(&driver);
    driver_restart_unchanged(&driver);
    assert_int_equal(
        machine_popped_due_for(driver.machine, GROUP, ORDERS, 0, 9, driver.time_ms, 4, found), 1);
    assert_true(found[0].offset == NEAR + 1999 && found[0].pop_ms == POP_RELEASED);
    uint64_t wanted = 9;
    const struct origin_range range = {1, 100, is_wanted, &wanted};
    found[0].offset = -1;
    assert_int_equal(machine_popped_due_among(driver.machine, GROUP, ORDERS, 0, &range,
                                              driver.time_ms, 4, found, 0),
                     1);
    assert_int_equal(found[0].offset, NEAR + 1999);
    assert_int_equal(due(found), POP_OFFSETS_MAX);
}

static void an_ordered_pop_takes_paged_deliveries_after_the_resident_ones(void **state)
{
    (void)state;
    struct machine_popped found[POP_OFFSETS_MAX];
    uint32_t count;
    uint64_t near_ms = begin();
    take(3, SHORT_MS);
    struct operation_pop pop = pop_of(stands(), NEAR, NEAR + 2, SHORT_MS);
    pop.attempt = POP_ORDERED_NO_ID;
    entry_put_pop(&driver.entry, &pop);
    driver.time_ms += SHORT_MS;
    assert_int_equal(driver_apply(&driver).status, STATUS_STALE);
    ack(0, NEAR, near_ms);
    assert_false(machine_popped_in_order(driver.machine, &pop, near_ms, 2, found, &count));
    assert_true(machine_popped_in_order(driver.machine, &pop, driver.time_ms, 2, found, &count));
    assert_true(count == 2 && found[0].offset == NEAR);
    entry_put_pop(&driver.entry, &pop);
    assert_int_equal(driver_apply(&driver).status, STATUS_OK);
    driver_restart_unchanged(&driver);
    assert_int_equal(waiting(), 3);
    assert_int_equal(driver_rows(&driver, KEY_POPPED), 2);
    assert_false(machine_popped_in_order(driver.machine, &pop, driver.time_ms, 2, found, &count));
}

static void deliveries_of_deleted_messages_never_come_again_and_are_swept(void **state)
{
    (void)state;
    struct machine_popped found[POP_OFFSETS_MAX];
    struct operation_ack sweep;
    begin();
    uint64_t cut_ms = take(300, SHORT_MS);
    driver_next_segment(&driver);
    take(2, SHORT_MS);
    driver_cut(&driver, 1);
    driver_restart_unchanged(&driver);
    driver.time_ms += LONG_MS;
    assert_int_equal(due(found), 2);
    assert_int_equal(ack(NEAR, NEAR + 1, cut_ms), STATUS_NOT_FOUND);
    while (machine_popped_cut(driver.machine, &sweep)) {
        entry_put_ack(&driver.entry, &sweep);
        driver_apply(&driver);
    }
    assert_false(machine_popped_has_cut(driver.machine));
    assert_int_equal(waiting(), 2);
    driver_next_segment(&driver);
    driver_cut(&driver, 2);
    expect_no_rows();
}

static void a_group_that_begins_to_pull_goes_back_to_the_lowest_paged_delivery(void **state)
{
    (void)state;
    const struct operation_group_put group = {.config = {.name = GROUP}};
    entry_put_group_put(&driver.entry, &group);
    uint64_t near_ms = begin();
    uint64_t pop_ms = take(700, SHORT_MS);
    ack(0, NEAR, near_ms);
    ack(NEAR, NEAR + 3, pop_ms);
    driver_restart_unchanged(&driver);
    for (int64_t at = NEAR + 3; at < NEAR + 600; at++) {
        entry_put_ack(&driver.entry, &(struct operation_ack){GROUP, ORDERS, 1, {{0, at, pop_ms}}});
    }
    entry_put_mode_put(&driver.entry,
                       &(struct operation_mode_put){GROUP, ORDERS, REQUEST_MODE_PULL, 0});
    driver_apply(&driver);
    assert_int_equal(stands(), NEAR + 600);
    expect_no_rows();
}

static void a_reset_or_a_deleted_topic_takes_paged_deliveries_along(void **state)
{
    (void)state;
    begin();
    take(10, SHORT_MS);
    driver_commit_offset(&driver, "g", "orders", 0, NEAR + 10, true);
    expect_no_rows();
    take(NEAR + 10, SHORT_MS);
    entry_put_topic_delete(&driver.entry, ORDERS);
    driver_apply(&driver);
    expect_no_rows();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ORDERS_TEST(a_queue_holds_more_than_ten_thousand_and_loads_only_the_near_ones),
        ORDERS_TEST(a_paged_delivery_comes_again_when_it_is_due),
        ORDERS_TEST(a_look_for_one_origin_passes_over_the_others),
        ORDERS_TEST(an_ordered_pop_takes_paged_deliveries_after_the_resident_ones),
        ORDERS_TEST(deliveries_of_deleted_messages_never_come_again_and_are_swept),
        ORDERS_TEST(a_group_that_begins_to_pull_goes_back_to_the_lowest_paged_delivery),
        ORDERS_TEST(a_reset_or_a_deleted_topic_takes_paged_deliveries_along),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
