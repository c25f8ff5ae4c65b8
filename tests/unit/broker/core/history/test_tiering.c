/* History in an archive that lags, fails, hangs and rots. */
#include "broker/features/tiering/requests/history_service.h"
#include "broker/features/tiering/requests/history_walk.h"
#include "broker/features/tiering/requests/readers/pack_cache.h"
#include "broker/features/tiering/requests/readers/pack_names.h"
#include "broker/features/tiering/state/packs.h"
#include "broker/features/tiering/tiering.h"
#include "broker/machine/consumers/pops.h"
#include "broker/machine/delays/delays.h"
#include "tests/support/history_scene.h"

enum { LINEAGE = 0xA, UNAVAILABLE = 14, CORRUPT = 1 };

static int open_with_archive(void **state)
{
    scene_open(state);
    scene_archive(LINEAGE);
    return 0;
}

static struct history_totals totals(void)
{
    return machine_history_totals(scene.leader->machine);
}

static void fill_disks(bool full)
{
    scene.leader->storage.disk_total = 100 * (uint64_t)SEGMENT_SIZE;
    scene.leader->storage.disk_available = (full ? 15 : 50) * (uint64_t)SEGMENT_SIZE;
    scene.leader->storage.log_first = machine_cut_done(scene.leader->machine).log_first;
}

static void a_trim_waits_for_the_pack_and_for_the_backup(void **state)
{
    (void)state;
    scene_send("T", "", "one");
    scene.down = true;
    scene_grow(3);
    assert_int_equal(scene_cut_segment(), 0);
    scene.down = false;
    scene.backup_lags = true;
    scene_grow(3);
    assert_int_equal(scene_cut_segment(), 3);
    scene.backup_lags = false;
    scene_advance(2000);
    assert_int_equal(scene_cut_segment(), 5);
    assert_int_equal(scene_queue("Filler")->offset_first, 0);
    assert_int_equal(machine_early_deletion(scene.leader->machine).segments, 0);
    assert_string_equal(scene_read_all(), "one");
}

static void the_size_deletes_nothing_while_the_archive_is_read_only(void **state)
{
    (void)state;
    scene.leader->ports.archive.read_only = true;
    scene_send("T", "", "old");
    scene_grow(4);
    assert_int_equal(scene_cut_segment(), 0);
    scene.leader->ports.archive.read_only = false;
    scene_archive(LINEAGE);
    scene_grow(2);
    assert_true(scene_cut_segment() > 0);
    assert_string_equal(scene_read_all(), "old");
}

static void the_local_age_trims_and_the_total_age_deletes(void **state)
{
    (void)state;
    scene.leader->settings.log_size_max = 0;
    scene.leader->settings.local_retention_ms = 20000;
    scene.leader->settings.retention_ms = 100000;
    scene_send("T", "", "one");
    scene_grow(2);
    assert_int_equal(scene_cut_segment(), 0);
    scene_advance(20000);
    assert_int_equal(scene_cut_segment(), 1);
    assert_string_equal(scene_read_all(), "one");
    scene_advance(95000);
    assert_string_equal(scene_read_all(), "");
    assert_int_equal(totals().dead_bytes, totals().archive_bytes);
    assert_int_equal(scene.object_count, 2); // A restore may still need them.
    scene_advance(65000);
    assert_int_equal(totals().packs, 0);
    assert_int_equal(scene.object_count, 0);
}

static void a_backup_that_stands_still_keeps_the_packs_that_it_needs(void **state)
{
    (void)state;
    scene_send("T", "", "one");
    scene_grow(3);
    scene.backup_lags = true;
    scene_purge("T", 0, false, 0);
    scene_advance(200000);
    assert_non_null(machine_pack_find(scene.leader->machine, 1));
    scene.backup_lags = false;
    scene_advance(3000);
    assert_null(machine_pack_find(scene.leader->machine, 1));
}

static void without_a_local_limit_only_full_disks_send_history_to_the_archive(void **state)
{
    (void)state;
    scene.leader->settings.log_size_max = 0;
    scene_send("T", "", "one");
    scene_grow(3);
    assert_int_equal(scene.object_count, 0);
    fill_disks(true);
    scene_advance(3000);
    assert_int_equal(scene_cut_segment(), 1);
    assert_int_equal(machine_early_deletion(scene.leader->machine).segments, 0);
    assert_string_equal(scene_read_all(), "one");
}

/* The first of four segments has the message "one". Only full disks will trim it. */
static void grow_without_packs(void)
{
    scene.leader->settings.log_size_max = 0;
    scene_send("T", "", "one");
    scene_grow(3);
}

static void expect_a_trim_without_loss(void)
{
    scene_advance(3000);
    assert_int_equal(scene_cut_segment(), 1);
    assert_int_equal(machine_early_deletion(scene.leader->machine).messages, 0);
    assert_string_equal(scene_read_all(), "one");
}

static void rejecting_sends_does_not_end_the_wait_for_an_archive(void **state)
{
    (void)state;
    grow_without_packs();
    fill_disks(true);
    scene.leader->broker.disk_full = true;
    expect_a_trim_without_loss();
}

static void a_segment_that_fills_slowly_gets_its_packs(void **state)
{
    (void)state;
    scene.leader->settings.log_size_max = 0;
    scene_send("T", "", "one");
    scene_grow(1);
    fill_disks(true);
    scene_advance(20000);
    scene_grow(1);
    expect_a_trim_without_loss();
}

static void a_slow_upload_is_awaited_even_after_a_failed_one(void **state)
{
    (void)state;
    grow_without_packs();
    scene.down = true;
    fill_disks(true);
    scene_advance(3000);
    assert_true(history_report(&scene.leader->broker).pack_failures > 0);
    scene.down = false;
    scene.hangs = true;
    scene_advance(60000);
    scene.hangs = false;
    expect_a_trim_without_loss();
}

static void an_outage_that_has_ended_costs_no_message(void **state)
{
    (void)state;
    scene_send("T", "", "one");
    scene.down = true;
    scene_grow(3);
    scene_advance(20000);
    scene.down = false;
    scene.hangs = true; // The next attempt is slow.
    scene_advance(5000);
    fill_disks(true);
    scene_advance(20000);
    assert_int_equal(machine_early_deletion(scene.leader->machine).messages, 0);
    scene.hangs = false;
    scene_advance(3000);
    assert_string_equal(scene_read_all(), "one");
}

static void a_trim_gives_up_a_backup_only_if_it_fails_under_this_leader(void **state)
{
    (void)state;
    uint64_t led_ms = scene.leader->broker.led_since_ms;
    scene.backup_lags = true;
    grow_without_packs();
    fill_disks(true);
    scene.health.log_first_failed_ms = led_ms - 60000;
    scene.health.log_last_failed_ms = led_ms + 1000;
    scene_advance(30000);
    assert_int_equal(scene_cut_segment(), 0);
    scene.health.log_last_failed_ms = scene.harness->now_ms;
    scene_advance(2000);
    assert_int_equal(scene_cut_segment(), 1);
    assert_string_equal(scene_read_all(), "one");
}

static void a_failing_backup_costs_no_message_whose_pack_can_be_written(void **state)
{
    (void)state;
    scene.backup_lags = true;
    grow_without_packs();
    scene_advance(10000);
    scene.health.log_first_failed_ms = scene.leader->broker.led_since_ms;
    scene.health.log_last_failed_ms = scene.harness->now_ms;
    fill_disks(true);
    scene_advance(3000);
    assert_int_equal(scene_cut_segment(), 1);
    assert_string_equal(scene_read_all(), "one");
}

static void relocation_takes_no_space_while_the_trim_waits_for_packs(void **state)
{
    (void)state;
    scene_send("Filler", "TIMER_DELAY_SEC\00186400\002", "later");
    grow_without_packs();
    scene.hangs = true;
    fill_disks(true);
    scene_advance(5000);
    assert_int_equal(machine_parked_total(scene.leader->machine), 0);
    scene.hangs = false;
    expect_a_trim_without_loss();
    assert_int_equal(machine_parked_total(scene.leader->machine), 1);
}

static void without_an_archive_only_a_real_shortage_ends_the_wait_for_packs(void **state)
{
    (void)state;
    struct broker *leader = &scene.leader->broker;
    scene.leader->settings.spare_ms = 0; // Otherwise the trim also waits for the blocked reads.
    scene_topic("T", "+reserve.time=unlimited");
    grow_without_packs();
    fill_disks(true);
    leader->disk_full = leader->keeps_space = true;
    scene.harness->block_reads = true; // The packer gets nowhere.
    harness_advance(scene.harness, 30000);
    assert_int_equal(scene_cut_segment(), 0);
    leader->keeps_space = false;
    harness_advance(scene.harness, 30000);
    assert_int_equal(scene_cut_segment(), 0); // Sends are rejected, but a pack would fit.
    scene.leader->storage.disk_available = SEGMENT_SIZE;
    harness_advance(scene.harness, 2000);
    assert_int_equal(scene_cut_segment(), 2);
    scene.harness->block_reads = false;
}

static void full_disks_leave_a_counted_gap_and_keep_older_history(void **state)
{
    (void)state;
    scene.leader->settings.spare_ms = 0; // Otherwise the popped messages stay.
    scene_send("T", "", "one");
    scene_grow(2);
    scene.down = true;
    scene_send("T", "", "lost");
    scene_grow(1);
    scene_send("T", "", "three");
    scene_grow(2);
    scene.down = false;
    assert_string_equal(scene_bodies(scene_pop(0).body), "one lost three");
    scene.down = true;
    scene_advance(8000); // Uploads have now been failing for more than 10 seconds.
    assert_int_equal(scene_cut_segment(), 2);
    fill_disks(true);
    scene_advance(2000);
    assert_int_equal(scene_cut_segment(), 3);
    assert_int_equal(machine_early_deletion(scene.leader->machine).messages, 2); // And a filler.
    fill_disks(false);
    scene.down = false;
    scene_advance(60000);
    assert_int_equal(scene_cut_segment(), 4);
    assert_string_equal(scene_read_all(), "one three");
    struct command response = scene_pull(1, 20);
    assert_int_equal(expect_field(&response, "minOffset"), 2);
    assert_string_equal(scene_bodies(scene_pop(0).body), "one");
    assert_string_equal(scene_bodies(scene_pop(0).body), "three");
    assert_int_equal(machine_popped_total(scene.leader->machine), 2);
}

static void full_disks_delete_no_cold_message_while_its_segment_must_stay(void **state)
{
    static const uint8_t body[SEGMENT_SIZE / 64];
    (void)state;
    scene.down = true;
    scene.leader->settings.log_size_max = 0;
    scene_send("T", "", "one");
    for (int i = 0; i < 20; i++) {
        send_message(scene.client, 1, "Filler", "TIMER_DELAY_SEC\00130\002",
                     slice_of(body, sizeof body));
        scene_response(0);
    }
    scene_grow(4);
    scene_advance(
        40000); // They are visible in the newest segment, and their bodies keep the first.
    scene.leader->settings.local_retention_ms = 1000;
    fill_disks(true);
    scene.leader->storage.disk_available = 1; // Their copies do not fit.
    scene_advance(30000);
    assert_true(scene.leader->broker.retention.blocked);
    assert_int_equal(machine_early_deletion(scene.leader->machine).messages, 0);
    assert_string_equal(scene_read_all(), "one");
}

static void an_archive_that_is_down_moves_no_consumer_and_stops_nothing_local(void **state)
{
    (void)state;
    int64_t offset = 0;
    scene_send("T", "KEYS\001k old\002", "one");
    scene_grow(3);
    scene.down = true;
    scene_send("T", "KEYS\001k\002", "two");
    scene_pull(0, UNAVAILABLE);
    scene_pop(UNAVAILABLE);
    machine_offset_find(scene.leader->machine, slice_text("G"), slice_text("T"), 0, &offset);
    assert_int_equal(offset, 0);
    assert_int_equal(scene.gets, 1);
    assert_string_equal(scene_bodies(scene_pull(1, 0).body), "two");
    assert_string_equal(scene_bodies(scene_query("k", 0).body), "two");
    scene_query("old", UNAVAILABLE);
    harness_send(scene.client, 202, 1, 0, NO_BODY, "topic", "T", NULL);
    scene_response(0);

    scene.down = false;
    scene_advance(1000);
    scene_pull(0, UNAVAILABLE); // It starts the read that finds the archive again.
    assert_string_equal(scene_bodies(scene_pop(0).body), "one two");
}

static void an_archive_that_hangs_keeps_a_reader_for_a_bounded_time(void **state)
{
    (void)state;
    scene_send("T", "", "one");
    scene_grow(3);
    scene.hangs = true;
    send_pull(scene.client, 2, "0", "4", "*");
    scene_send("T", "", "two");
    assert_string_equal(scene_bodies(scene_pull(1, 0).body), "two");
    scene_advance(PACK_WAIT_MAX_MS);
    expect_answer(scene.client, 2, UNAVAILABLE);
    scene_pull(0, UNAVAILABLE);
    scene.hangs = false;
    scene_settle();
    assert_string_equal(scene_read_all(), "one two");
}

static void a_corrupt_or_missing_object_is_never_served(void **state)
{
    (void)state;
    uint64_t position = scene_send("T", "", "one");
    scene_grow(1);
    scene_send("T", "", "two");
    scene_grow(3);
    struct scene_object *object = &scene.objects[0];
    object->bytes.data[object->bytes.size / 2] ^= 1;
    scene_pull(0, CORRUPT);
    assert_true(slice_contains(scene_view(position, CORRUPT).remark, "corrupt"));
    assert_string_equal(scene_bodies(scene_pull(1, 0).body), "two");
    object->bytes.data[object->bytes.size / 2] ^= 1;
    object->key[0] ^= 1;
    scene_advance(1000);
    scene_pull(0, CORRUPT);
    assert_true(pack_cache_counters(scene.leader->broker.pack_cache).corrupt >= 3);
    object->key[0] ^= 1;
    scene_advance(1000);
    assert_string_equal(scene_read_all(), "one two");
}

static void a_reader_is_read_ahead_for_within_the_size_of_the_cache(void **state)
{
    static char large[PACK_BLOCK_TARGET * 2 / 3];
    struct pack_cache *cache = scene.leader->broker.pack_cache;
    (void)state;
    memset(large, 'x', sizeof large - 1);
    scene.leader->settings.history_cache_size = 4 * PACK_BLOCK_TARGET;
    for (int i = 0; i < 20; i++) {
        scene_send("T", "", large);
    }
    scene_grow(3);
    for (int i = 0; i < 20; i++) {
        scene_pull(i, 0);
        assert_true(pack_cache_counters(cache).size <= 4 * PACK_BLOCK_TARGET);
    }
    assert_int_equal(pack_cache_counters(cache).waits, 1);
    assert_int_equal(pack_cache_counters(cache).loads, 20);
}

static void on_result(struct broker *broker, const struct waiter *waiter,
                      const struct operation *operation, const struct operation_result *result)
{
    (void)broker;
    (void)operation;
    *(enum status *)waiter->context = result->status;
}

static enum status propose(enum operation_type type, uint64_t id)
{
    struct proposer *proposer = &scene.leader->broker.proposer;
    enum status status = STATUS_PENDING;
    struct buf *entry;
    assert_int_equal(proposer_begin(proposer, 128, &entry), STATUS_OK);
    entry_put_history(entry, type, &(struct operation_history){.id = id});
    proposer_add(proposer, &(struct waiter){.done = on_result, .context = &status});
    scene_settle();
    return status;
}

static void an_overtaken_upload_is_not_recorded_and_its_object_is_deleted(void **state)
{
    (void)state;
    scene_send("T", "", "one");
    scene.hangs = true;
    scene_grow(1);
    assert_int_equal(propose(OPERATION_PACK_BEGIN, 0), STATUS_OK); // As a new leader does.
    scene.hangs = false;
    scene_settle();
    assert_int_equal(scene.object_count, 1);
    scene_advance(3000);
    assert_int_equal(totals().packs, 1);
    assert_null(machine_pack_find(scene.leader->machine, 1));
    assert_int_equal(propose(OPERATION_PACK_FORGET, 3), STATUS_STALE);
    scene_advance(10000);
    assert_int_equal(scene.object_count, 1);
    scene_grow(2);
    assert_string_equal(scene_read_all(), "one");
}

static size_t objects_of(uint64_t lineage)
{
    char folder[PACK_NAME_SIZE];
    size_t count = 0;
    pack_folder(lineage, "broker-a", folder);
    for (size_t i = 0; i < scene.object_count; i++) {
        count += slice_starts_with(slice_text(scene.objects[i].key), folder);
    }
    return count;
}

static void packs_follow_the_archive_and_those_of_another_lineage_are_never_deleted(void **state)
{
    (void)state;
    struct object_call call = {};
    size_t count;
    scene_topic("T", "+reserve.time=unlimited");
    scene_send("T", "", "one");
    scene_grow(3);
    assert_true(totals().store_bytes > 0);
    scene_archive(LINEAGE);
    scene_advance(3000);
    assert_int_equal(totals().store_bytes, 0);
    size_t objects = objects_of(LINEAGE);
    scene_archive(LINEAGE + 1);
    assert_int_equal(history_foreign_bytes(scene.leader->machine), totals().archive_bytes);
    scene_advance(130000);
    assert_int_equal(history_foreign_bytes(scene.leader->machine), 0);
    assert_int_equal(objects_of(LINEAGE), objects);
    assert_int_equal(objects_of(LINEAGE + 1), objects);
    const struct held_pack *packs = machine_packs(scene.leader->machine, &count);
    assert_int_equal(count, objects);
    for (size_t i = 0; i < count; i++) {
        assert_int_equal(packs[i].pack.lineage, LINEAGE + 1);
        assert_int_equal(history_verify_pack(scene.archive, &call, "broker-a", &packs[i].pack),
                         STATUS_OK);
    }

    scene.leader->ports.archive.submit = NULL;
    scene_send("T", "", "two");
    scene_grow(3);
    scene_pull(0, UNAVAILABLE);
    assert_string_equal(scene_bodies(scene_pull(1, 0).body), "two");
    scene_archive(LINEAGE + 1);
    assert_string_equal(scene_read_all(), "one two");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, open_with_archive, scene_close)
    const struct CMUnitTest tests[] = {
        TEST(a_trim_waits_for_the_pack_and_for_the_backup),
        TEST(the_size_deletes_nothing_while_the_archive_is_read_only),
        TEST(the_local_age_trims_and_the_total_age_deletes),
        TEST(a_backup_that_stands_still_keeps_the_packs_that_it_needs),
        TEST(without_a_local_limit_only_full_disks_send_history_to_the_archive),
        TEST(rejecting_sends_does_not_end_the_wait_for_an_archive),
        TEST(a_segment_that_fills_slowly_gets_its_packs),
        TEST(a_slow_upload_is_awaited_even_after_a_failed_one),
        TEST(an_outage_that_has_ended_costs_no_message),
        TEST(a_trim_gives_up_a_backup_only_if_it_fails_under_this_leader),
        TEST(a_failing_backup_costs_no_message_whose_pack_can_be_written),
        TEST(relocation_takes_no_space_while_the_trim_waits_for_packs),
        cmocka_unit_test_setup_teardown(
            without_an_archive_only_a_real_shortage_ends_the_wait_for_packs, scene_open,
            scene_close),
        TEST(full_disks_leave_a_counted_gap_and_keep_older_history),
        TEST(full_disks_delete_no_cold_message_while_its_segment_must_stay),
        TEST(an_archive_that_is_down_moves_no_consumer_and_stops_nothing_local),
        TEST(an_archive_that_hangs_keeps_a_reader_for_a_bounded_time),
        TEST(a_corrupt_or_missing_object_is_never_served),
        TEST(a_reader_is_read_ahead_for_within_the_size_of_the_cache),
        TEST(an_overtaken_upload_is_not_recorded_and_its_object_is_deleted),
        cmocka_unit_test_setup_teardown(
            packs_follow_the_archive_and_those_of_another_lineage_are_never_deleted, scene_open,
            scene_close),
    };
    return cmocka_run_group_tests_name("tiering", tests, NULL, NULL);
}
