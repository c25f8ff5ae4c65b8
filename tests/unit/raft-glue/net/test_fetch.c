/* What is copied of a replica, and what becomes of a copy that is disturbed. */
#include "tests/unit/raft-glue/net/fetch_fixture.h"

#include "raft-glue/log/segment_file.h"
#include "raft-glue/state/replica_recover.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

/* A voter that does not exist: with it we do not lead. */
static const struct replica_member nobody = {3, {.address = INADDR_LOOPBACK, .port = 9}};

static void a_copy_has_the_state_and_all_committed_entries(void **state)
{
    (void)state;
    struct fixture *f = fixture_open();
    propose(f, 40);
    assert_int_equal(fetch(f, &(struct term_vote_state){.term = 1}), STATUS_OK);
    assert_whole(f);
    fixture_close(f);
}

/* Or else a member with a hundred gigabytes would read all of them before it joins. */
static void a_copy_need_not_be_read_to_be_opened(void **state)
{
    (void)state;
    struct fixture *f = fixture_open();
    propose(f, 500); // More than two segments.
    assert_int_equal(fetch(f, &(struct term_vote_state){.term = 1}), STATUS_OK);
    struct directory directory;
    struct replica_storage storage;
    struct log_summary_job job;
    open_copy(f, &directory, &storage);
    assert_true(segment_log_end_position(storage.log) > 2 * (uint64_t)SEGMENT_SIZE);
    assert_false(segment_log_summary_begin(storage.log, &job)); // None that lacks its summary.
    replica_storage_close(&storage);
    directory_posix_close(&directory);
    fixture_close(f);
}

/* Is the middle of the leader's first segment in the system's cache? The log does not write there.
 * A read would start readahead, even one that does not wait, and so change the answer. */
static bool leader_is_cached(const struct fixture *f)
{
    char name[DIRECTORY_NAME_MAX];
    unsigned char resident = 0;
    segment_name_format(0, name);
    int directory = open(f->leader_directory.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_true(directory >= 0);
    int file = openat(directory, name, O_RDONLY | O_CLOEXEC);
    assert_true(file >= 0);
    void *page = mmap(NULL, 1, PROT_READ, MAP_SHARED, file, SEGMENT_SIZE / 2);
    assert_true(page != MAP_FAILED);
    assert_int_equal(mincore(page, 1, &resident), 0);
    assert_int_equal(munmap(page, 1), 0);
    assert_int_equal(close(file), 0);
    assert_int_equal(close(directory), 0);
    return (resident & 1) != 0;
}

static void a_copy_leaves_the_cache_to_others(void **state)
{
    (void)state;
    struct fixture *f = fixture_open();
    propose(f, 300); // More than a segment.
    bool before = leader_is_cached(f);
    assert_int_equal(fetch(f, &(struct term_vote_state){.term = 1}), STATUS_OK);
    bool after = leader_is_cached(f);
    fixture_close(f);
    if (before) {
        skip(); // A file system that is nothing but cache.
    }
    assert_false(after);
}

static void a_copy_of_a_cut_log_begins_where_that_does(void **state)
{
    (void)state;
    struct fixture *f = fixture_open();
    propose(f, 500); // More than two segments.
    struct replica_view view;
    replica_host_view(f->host, &view);
    replica_host_machine_durable(f->host, view.applied_index);
    replica_host_cut(f->host, SEGMENT_SIZE);
    do {
        propose(f, 1);
        replica_host_view(f->host, &view);
    } while (view.first_index == 1);
    f->applied = view.applied_index * 2; // What the image says of itself.
    assert_int_equal(fetch(f, &(struct term_vote_state){.term = 1}), STATUS_OK);
    assert_whole(f);
    // It does not go on at a member whose log reaches back further: its state may need that.
    start_another_leader(f);
    propose(f, 5);
    assert_int_equal(fetch(f, &(struct term_vote_state){.term = 1}), STATUS_OK);
    assert_whole(f);
    fixture_close(f);
}

static uint64_t first_index(const struct fixture *f)
{
    struct replica_view view;
    replica_host_view(f->host, &view);
    return view.first_index;
}

/* The base of a cut is stored at once, but before C-Raft lets go of entries its snapshot has to
 * move on, and a start gives it one of all that the machine has. */
static void a_copy_begins_behind_a_cut_that_is_not_carried_out_yet(void **state)
{
    (void)state;
    struct fixture *f = fixture_open();
    propose(f, 250);
    assert_int_equal(
        replica_host_change(f->host, nobody.id, nobody.raft_host, REPLICA_MEMBER_STANDBY),
        STATUS_OK);
    propose(f, 500); // More than three segments.
    replica_host_machine_durable(f->host, f->applied);
    replica_host_cut(f->host, SEGMENT_SIZE);
    while (first_index(f) == 1) {
        propose_sized(f, 1, 10);
    }
    uint64_t first = first_index(f);
    stop_host(f);
    start_host(f, f->applied);
    replica_host_cut(f->host, 2 * (uint64_t)SEGMENT_SIZE);
    f->applied *= 2; // What the image says of itself.
    struct directory directory;
    struct replica_storage storage;
    uint64_t copied = 0;
    for (int i = 0; i < 100 && copied <= first; i++) {
        temp_directory_remove(&f->copy_directory);
        temp_directory_make(&f->copy_directory);
        assert_int_equal(fetch(f, &(struct term_vote_state){.term = 1}), STATUS_OK);
        open_copy(f, &directory, &storage);
        copied = segment_log_first_index(storage.log);
        replica_storage_close(&storage);
        directory_posix_close(&directory);
    }
    assert_true(copied > first);
    assert_int_equal(first_index(f), first);
    fixture_close(f);
}

static void an_interrupted_copy_goes_on_where_it_stopped(void **state)
{
    (void)state;
    struct fixture *f = fixture_open();
    propose(f, 20);
    assert_int_equal(fetch(f, &(struct term_vote_state){.term = 1}), STATUS_OK);
    propose(f, 20);
    f->cancel_after = 2;
    assert_int_equal(fetch(f, &(struct term_vote_state){.term = 1}), STATUS_CANCELED);
    f->canceled = false;
    assert_int_equal(fetch(f, &(struct term_vote_state){.term = 1}), STATUS_OK);
    assert_whole(f);
    fixture_close(f);
}

/* Segments go until the log begins behind an entry. */
static void cut_behind(struct fixture *f, uint64_t index, uint64_t position)
{
    replica_host_cut(f->host, position);
    while (first_index(f) <= index) {
        replica_host_machine_durable(f->host, f->applied);
        propose_sized(f, 1, 10);
    }
    f->applied *= 2; // What the image says of itself.
}

static uint64_t copied_first(struct fixture *f)
{
    struct directory directory;
    struct replica_storage storage;
    struct replica_view view;
    open_copy(f, &directory, &storage);
    uint64_t first = segment_log_first_index(storage.log);
    replica_host_view(f->host, &view);
    assert_int_equal(segment_log_last_index(storage.log), view.commit_index);
    replica_storage_close(&storage);
    directory_posix_close(&directory);
    return first;
}

/* The log is not kept for who is not connected. */
static void an_interrupted_copy_begins_anew_only_if_what_follows_is_gone(void **state)
{
    (void)state;
    struct fixture *f = fixture_open();
    propose(f, 300);
    assert_int_equal(fetch(f, &(struct term_vote_state){.term = 1}), STATUS_OK);
    cut_behind(f, 1, SEGMENT_SIZE);
    assert_int_equal(fetch(f, &(struct term_vote_state){.term = 1}), STATUS_OK);
    assert_int_equal(copied_first(f), 1);
    propose(f, 300);
    cut_behind(f, 310, 2 * (uint64_t)SEGMENT_SIZE);
    assert_int_equal(fetch(f, &(struct term_vote_state){.term = 1}), STATUS_OK);
    assert_int_equal(copied_first(f), first_index(f));
    fixture_close(f);
}

/* The group was recovered by a member that had lacked what was copied. */
static void what_was_copied_of_a_history_that_was_given_up_is_copied_anew(void **state)
{
    (void)state;
    struct fixture *f = fixture_open();
    propose(f, 20);
    assert_int_equal(fetch(f, &(struct term_vote_state){.term = 1}), STATUS_OK);
    start_another_leader(f);
    propose_sized(f, 40, ENTRY / 2);
    f->cancel_after = 20; // Pieces of images: it would try for ever.
    assert_int_equal(fetch(f, &(struct term_vote_state){.term = 1}), STATUS_OK);
    assert_whole(f);
    fixture_close(f);
}

enum damage { BIT_FLIPPED, CUT_SHORT, GONE, DAMAGES };

static void damage_segment(const struct temp_directory *directory, enum damage how, long at)
{
    char path[sizeof directory->path + 32];
    snprintf(path, sizeof path, "%s/segment-%016x", directory->path, 0U);
    if (how != BIT_FLIPPED) {
        assert_int_equal(how == GONE ? remove(path) : truncate(path, at), 0);
        return;
    }
    FILE *file = fopen(path, "r+b");
    assert_non_null(file);
    fseek(file, at, SEEK_SET);
    int byte = fgetc(file);
    fseek(file, at, SEEK_SET);
    fputc(byte ^ 0x10, file);
    fclose(file);
}

/* Otherwise it would be tried for ever, each time with the whole state. */
static void a_leader_that_cannot_read_what_is_to_be_copied_says_so(void **state)
{
    (void)state;
    for (enum damage how = BIT_FLIPPED; how < DAMAGES; how++) {
        struct fixture *f = fixture_open();
        propose(f, 40);
        damage_segment(&f->leader_directory, how, 20 * ENTRY);
        assert_int_equal(fetch(f, &(struct term_vote_state){.term = 1}), STATUS_CANCELED);
        assert_true(f->damaged);
        fixture_close(f);
    }
}

static void a_state_that_is_ahead_of_the_log_is_copied_again(void **state)
{
    (void)state;
    struct fixture *f = fixture_open();
    propose(f, 5);
    f->images_ahead = 1;
    assert_int_equal(fetch(f, &(struct term_vote_state){.term = 1}), STATUS_OK);
    assert_int_equal(f->images_opened, 2);
    assert_whole(f);
    fixture_close(f);
}

static void the_copy_of_a_lost_member_knows_how_far_it_must_get(void **state)
{
    (void)state;
    struct fixture *f = fixture_open();
    propose(f, 10);
    struct replica_view view;
    replica_host_view(f->host, &view);
    struct term_vote_state lost = {
        .term = view.state.term, .voted_for = 2, .rejoin_term = view.state.term};
    assert_int_equal(fetch(f, &lost), STATUS_OK);
    struct directory directory;
    struct replica_storage storage;
    open_copy(f, &directory, &storage);
    assert_int_equal(storage.state.term, view.state.term);
    assert_int_equal(storage.state.voted_for, 2);
    assert_int_equal(storage.state.rejoin_index, view.last_index);
    replica_storage_close(&storage);
    directory_posix_close(&directory);
    // A leader of an older term than ours may lack what we acknowledged: its word counts nothing.
    lost =
        (struct term_vote_state){.term = view.state.term + 5, .rejoin_term = view.state.term + 4};
    assert_int_equal(fetch(f, &lost), STATUS_OK);
    open_copy(f, &directory, &storage);
    assert_int_equal(storage.state.term, view.state.term + 5);
    assert_int_equal(storage.state.rejoin_index, 0);
    replica_storage_close(&storage);
    directory_posix_close(&directory);
    fixture_close(f);
}

/* It has nothing else to do, and needs no person but to make room. */
static void a_copy_without_which_nothing_goes_waits_for_room(void **state)
{
    (void)state;
    struct fixture *f = fixture_open();
    uv_timer_t patience;
    propose(f, 40);
    disk_refusals = 2;
    set_after(f, &patience, &f->canceled, PATIENCE_MS);
    assert_int_equal(fetch(f, &(struct term_vote_state){.term = 1}), STATUS_OK);
    assert_int_equal(disk_refusals, 0);
    assert_whole(f);
    uv_close((uv_handle_t *)&patience, NULL);
    fixture_close(f);
}

static const struct term_vote_state voted = {.term = 9, .voted_for = 3, .rejoin_term = 1};

static void a_late_replica_is_told_that_there_is_no_room_for_a_copy(void **state)
{
    (void)state;
    struct fixture *f = fixture_open();
    propose(f, 10);
    disk_refusals = 1;
    assert_int_equal(fetch_reaching(f, &voted, f->applied), STATUS_DISK_FULL);
    f->crowded = true;
    assert_int_equal(fetch_reaching(f, &voted, f->applied), STATUS_DISK_FULL);
    assert_int_equal(f->images_opened, 1);
    f->crowded = false;
    assert_int_equal(fetch_reaching(f, &voted, f->applied), STATUS_OK);
    fixture_close(f);
}

static void a_survivor_makes_itself_the_only_member(void **state)
{
    (void)state;
    struct fixture *f = fixture_open();
    propose(f, 5);
    assert_int_equal(fetch(f, &(struct term_vote_state){.term = 1}), STATUS_OK);
    struct replica_recover_options options = {
        .log = &f->log,
        .group = replica_group_identity(slice_text("test"), slice_text("broker-a")),
        .id = 2,
        .address = "127.0.0.1:9",
        .segment_size = SEGMENT_SIZE,
    };
    char *error = NULL;
    assert_int_equal(directory_posix_open(f->copy_directory.path, &options.directory), STATUS_OK);
    assert_int_equal(replica_recover_alone(&options, &error), STATUS_OK);
    directory_posix_close(&options.directory);
    struct directory directory;
    struct replica_storage storage;
    open_copy(f, &directory, &storage);
    uint64_t at = 0;
    struct raft_configuration configuration =
        configuration_decode(replica_storage_change(&storage, UINT64_MAX, &at));
    assert_true(configuration_lone_voter(&configuration, 2));
    assert_int_equal(at, segment_log_last_index(storage.log));
    assert_int_equal(storage.state.term, segment_log_term(storage.log, at));
    raft_configuration_close(&configuration);
    replica_storage_close(&storage);
    directory_posix_close(&directory);
    fixture_close(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_copy_has_the_state_and_all_committed_entries),
        cmocka_unit_test(a_copy_need_not_be_read_to_be_opened),
        cmocka_unit_test(a_copy_leaves_the_cache_to_others),
        cmocka_unit_test(a_copy_of_a_cut_log_begins_where_that_does),
        cmocka_unit_test(a_copy_begins_behind_a_cut_that_is_not_carried_out_yet),
        cmocka_unit_test(an_interrupted_copy_goes_on_where_it_stopped),
        cmocka_unit_test(an_interrupted_copy_begins_anew_only_if_what_follows_is_gone),
        cmocka_unit_test(what_was_copied_of_a_history_that_was_given_up_is_copied_anew),
        cmocka_unit_test(a_leader_that_cannot_read_what_is_to_be_copied_says_so),
        cmocka_unit_test(a_state_that_is_ahead_of_the_log_is_copied_again),
        cmocka_unit_test(the_copy_of_a_lost_member_knows_how_far_it_must_get),
        cmocka_unit_test(a_copy_without_which_nothing_goes_waits_for_room),
        cmocka_unit_test(a_late_replica_is_told_that_there_is_no_room_for_a_copy),
        cmocka_unit_test(a_survivor_makes_itself_the_only_member),
    };
    return cmocka_run_group_tests_name("fetch", tests, NULL, NULL);
}
