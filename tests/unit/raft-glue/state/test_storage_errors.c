/* A replica's log, vote and base when one call to the disk fails, for each call in turn, and when
 * the files do not fit each other. */
#include "raft-glue/replica/replica.h"
#include "raft-glue/state/replica_recover.h"
#include "tests/unit/raft-glue/disk/flaky_directory.h"
#include "tests/unit/raft-glue/log/log_fixture.h"

enum { SELF = 1, CANDIDATE = 2, TERM = 3, LAST = 20, PAYLOAD = 3000, EPOCH_TERM = 100 };

static const struct replica_voter voters[] = {
    {1, "127.0.0.1:1"}, {2, "127.0.0.1:2"}, {3, "127.0.0.1:3"}};
static struct sim_disk *disk;
static struct flaky_directory flaky;
static struct replica_storage storage;
static char *error;

static enum status start(void)
{
    struct raft_configuration bootstrap = replica_bootstrap(voters, 3);
    struct replica_storage_options options = {
        .log = log_options(disk), .replica = SELF, .bootstrap = &bootstrap};
    options.log.directory = flaky_directory_port(&flaky);
    options.log.witness = true;
    free(error);
    enum status status = replica_storage_open(&storage, &options, &error);
    raft_configuration_close(&bootstrap);
    assert_true((status == STATUS_OK) == (error == NULL));
    return status;
}

static void cut_power_and_start(void)
{
    flaky.countdown = 0;
    replica_storage_close(&storage);
    sim_disk_crash(disk);
    assert_int_equal(start(), STATUS_OK);
}

static enum status vote_in(uint64_t term)
{
    return term_vote_store(&storage.term_vote,
                           &(struct term_vote_state){.term = term, .voted_for = CANDIDATE});
}

static void store_base(uint64_t index, uint64_t term)
{
    struct replica_base base = {.index = index, .term = term};
    struct slice change = replica_storage_change(&storage, index, &base.change_index);
    base.change_size = (uint32_t)change.size;
    memcpy(base.change, change.data, change.size);
    assert_int_equal(replica_base_store(&storage.base_file, &base), STATUS_OK);
    storage.base = base;
}

static void append_until(uint64_t last, uint64_t term)
{
    while (segment_log_last_index(storage.log) < last) {
        append(storage.log, term, PAYLOAD);
    }
}

/* The seed decides which unsynced sectors survive a power cut. */
static void new_disk(uint64_t seed)
{
    disk = sim_disk_new(seed);
    flaky = (struct flaky_directory){.inner = sim_disk_directory(disk)};
}

/* An open replica with entries 7 to LAST in three segments. No watermark covers them, so a start
 * that mistook an error for the end of the log would truncate them. */
static void new_replica(uint64_t seed)
{
    new_disk(seed);
    assert_int_equal(start(), STATUS_OK);
    assert_int_equal(vote_in(TERM), STATUS_OK);
    append_until(LAST, TERM);
    write_all(storage.log);
    store_base(6, TERM);
    assert_int_equal(segment_log_remove_prefix(storage.log, 7), 7);
    write_all(storage.log);
}

static void discard(void)
{
    replica_storage_close(&storage);
    sim_disk_free(disk);
    free(error);
    error = NULL;
}

static void assert_entries(uint64_t first, uint64_t last, uint64_t term)
{
    for (uint64_t index = first; index <= last; index++) {
        assert_entry_on_disk(storage.log, index, term);
    }
}

static void assert_unchanged(void)
{
    assert_int_equal(storage.state.term, TERM);
    assert_int_equal(storage.state.voted_for, CANDIDATE);
    assert_int_equal(storage.base.index, 6);
    assert_int_equal(segment_log_last_index(storage.log), LAST);
    assert_entries(7, LAST, TERM);
}

static unsigned voter_count(void)
{
    uint64_t at = 0;
    struct raft_configuration members =
        configuration_decode(replica_storage_change(&storage, UINT64_MAX, &at));
    unsigned count = members.n;
    raft_configuration_close(&members);
    return count;
}

/* Fails each call that `act` makes, on a new disk each time. `check` gets the status of `act`. */
static void fail_each_call(void (*prepare)(uint64_t seed), enum status (*act)(void),
                           void (*check)(enum status status))
{
    unsigned errors = 0;
    bool failed = true;
    for (unsigned call = 1; failed; call++) {
        prepare(call);
        flaky.countdown = call;
        enum status status = act();
        failed = flaky.countdown == 0;
        flaky.countdown = 0;
        // STATUS_CORRUPT would have the host quarantine a healthy replica.
        assert_true(status == STATUS_OK || (failed && status == STATUS_IO));
        // Linux may drop the pages of a failed sync, so a later sync proves nothing.
        assert_false(status == STATUS_OK && flaky.sync_failed);
        errors += status != STATUS_OK;
        check(status);
        discard();
    }
    assert_true(errors > 0);
}

static void check_first_start(enum status status)
{
    (void)status;
    cut_power_and_start();
    assert_int_equal(storage.state.term, 1);
    assert_int_equal(segment_log_last_index(storage.log), 1);
    assert_int_equal(voter_count(), 3);
}

static void a_first_start_that_fails_can_be_repeated(void **state)
{
    (void)state;
    fail_each_call(new_disk, start, check_first_start);
}

static void new_replica_with_torn_tail(uint64_t seed)
{
    new_replica(seed);
    uint64_t end = segment_log_end_position(storage.log);
    char name[DIRECTORY_NAME_MAX];
    segment_name_format(end / SEGMENT_BYTES, name);
    replica_storage_close(&storage);
    sim_disk_damage(disk, name, end % SEGMENT_BYTES, (const uint8_t *)"torn", 4);
}

static void check_restart(enum status status)
{
    if (status == STATUS_OK) {
        assert_unchanged();
    }
    cut_power_and_start();
    assert_unchanged();
    assert_true(segment_log_was_torn(storage.log)); // The replica must still vote cautiously.
}

static void a_disk_error_at_a_start_loses_no_entry_and_no_vote(void **state)
{
    (void)state;
    fail_each_call(new_replica_with_torn_tail, start, check_restart);
}

static void new_replica_with_conflict(uint64_t seed)
{
    struct log_mark_job job;
    new_replica(seed);
    assert_true(segment_log_mark_begin(storage.log, &job));
    segment_log_mark_end(storage.log, log_mark_run(&job));
    store_base(11, TERM);
    assert_int_equal(segment_log_remove_prefix(storage.log, 12), 12);
    segment_log_truncate(storage.log, 15);
    append_until(2 * (uint64_t)LAST, TERM + 1);
}

/* One write truncates, trims, and fills old, recycled and new segments. */
static enum status follow_new_leader(void)
{
    enum status status = vote_in(TERM + 1);
    return status == STATUS_OK ? try_write_all(storage.log) : status;
}

static void check_write(enum status status)
{
    cut_power_and_start();
    uint64_t last = segment_log_last_index(storage.log);
    uint64_t term = segment_log_term(storage.log, last);
    assert_entries(12, 14, TERM);
    assert_entries(15, last, term); // Never a mix of both leaders' entries.
    if (status == STATUS_OK) {
        assert_int_equal(last, 2 * LAST);
        assert_int_equal(term, TERM + 1);
    }
}

static void a_write_is_durable_or_reports_the_disk_error(void **state)
{
    (void)state;
    fail_each_call(new_replica_with_conflict, follow_new_leader, check_write);
}

static enum status recover(void)
{
    const struct replica_recover_options options = {.directory = flaky_directory_port(&flaky),
                                                    .group = GROUP,
                                                    .id = SELF,
                                                    .address = voters[0].address,
                                                    .segment_size = SEGMENT_BYTES,
                                                    .term_min = EPOCH_TERM};
    replica_storage_close(&storage);
    free(error);
    error = NULL;
    return replica_recover_alone(&options, &error);
}

static void check_recovery(enum status status)
{
    cut_power_and_start();
    if (status != STATUS_OK) {
        assert_int_equal(recover(), STATUS_OK);
        cut_power_and_start();
    }
    assert_entries(7, LAST, TERM);
    assert_int_equal(voter_count(), 1);
    assert_true(storage.state.term >= EPOCH_TERM);
}

static void an_unsafe_recovery_that_fails_can_be_repeated(void **state)
{
    (void)state;
    fail_each_call(new_replica, recover, check_recovery);
}

static void assert_rejected(const char *reason)
{
    replica_storage_close(&storage);
    assert_int_equal(start(), STATUS_CORRUPT);
    assert_non_null(strstr(error, reason));
    discard();
}

/* The replica could otherwise vote twice in one term. */
static void a_vote_older_than_the_log_is_rejected(void **state)
{
    (void)state;
    new_replica(1);
    assert_int_equal(vote_in(TERM - 1), STATUS_OK);
    assert_rejected("the term and vote files are too old");
}

static void a_base_that_does_not_fit_the_log_is_rejected(void **state)
{
    (void)state;
    const struct log_origin bases[] = {{5, TERM}, {6, TERM - 1}, {LAST + 1, TERM}};
    for (size_t i = 0; i < sizeof bases / sizeof bases[0]; i++) {
        new_replica(1);
        store_base(bases[i].index, bases[i].term);
        assert_rejected("does not fit its base");
    }
}

static void remove_files(const char *prefix)
{
    replica_storage_close(&storage);
    for (size_t place = sim_disk_count(disk); place-- > 0;) {
        char *name = mem_copy_text(slice_text(sim_disk_name(disk, place)));
        if (strncmp(name, prefix, strlen(prefix)) == 0) {
            assert_int_equal(directory_remove(&flaky.inner, name), STATUS_OK);
        }
        free(name);
    }
}

static void a_replica_that_lost_files_does_not_start_as_a_new_one(void **state)
{
    (void)state;
    new_replica(1);
    remove_files("vote");
    assert_rejected("beside a log that is not empty");
    new_replica(1);
    remove_files("base");
    assert_rejected("its first segments are missing");
    new_replica(1);
    remove_files("segment");
    assert_rejected("has voted, but its log is gone");
}

/* The state machine would otherwise skip entries. */
static void a_store_that_does_not_meet_the_log_is_rejected(void **state)
{
    (void)state;
    const uint64_t applied[] = {5, LAST + 1};
    for (size_t i = 0; i < sizeof applied / sizeof applied[0]; i++) {
        const struct replica_options options = {.id = SELF,
                                                .voters = voters,
                                                .voter_count = 3,
                                                .applied_index = applied[i],
                                                .storage = &storage};
        struct replica *replica = NULL;
        new_replica(1);
        assert_int_equal(replica_start(&options, &replica, &error), STATUS_CORRUPT);
        assert_non_null(strstr(error, i == 0 ? "the store lost" : "the log lost"));
        discard();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_first_start_that_fails_can_be_repeated),
        cmocka_unit_test(a_disk_error_at_a_start_loses_no_entry_and_no_vote),
        cmocka_unit_test(a_write_is_durable_or_reports_the_disk_error),
        cmocka_unit_test(an_unsafe_recovery_that_fails_can_be_repeated),
        cmocka_unit_test(a_vote_older_than_the_log_is_rejected),
        cmocka_unit_test(a_base_that_does_not_fit_the_log_is_rejected),
        cmocka_unit_test(a_replica_that_lost_files_does_not_start_as_a_new_one),
        cmocka_unit_test(a_store_that_does_not_meet_the_log_is_rejected),
    };
    return cmocka_run_group_tests_name("storage_errors", tests, NULL, NULL);
}
