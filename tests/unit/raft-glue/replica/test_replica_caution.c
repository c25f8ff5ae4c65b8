/* A log whose last frame was damaged, and cut as if it was torn: whom its replica helps to lead. */
#include "tests/support/test.h"

#include "raft-glue/state/restored_caution.h"
#include "tests/unit/raft-glue/replica/replica_fixture.h"

/* A heartbeat of leader 2 in term 2, whose log ends at that entry. */
static void hear_log_end(struct fixture *f, uint64_t last)
{
    struct replica_inbound inbound = {.from = 2, .header.log_end = true};
    inbound.header.message.type = RAFT_APPEND_ENTRIES;
    inbound.header.message.append_entries =
        (struct raft_append_entries){.term = 2, .prev_log_index = last, .prev_log_term = 2};
    replica_receive(f->replica, &inbound);
    fixture_write(f);
}

/* Flip a bit in the last frame, and start again. */
static void lose_last_entry(struct fixture *f)
{
    struct log_entry entry;
    uint64_t last = segment_log_last_index(f->storage.log);
    assert_true(segment_log_entry(f->storage.log, last, &entry));
    char name[DIRECTORY_NAME_MAX];
    size_t size = 0;
    segment_name_format(0, name);
    uint8_t flipped = sim_disk_bytes(f->disk, name, &size)[entry.position + 60] ^ 1;
    sim_disk_damage(f->disk, name, entry.position + 60, &flipped, 1);
    fixture_restart(f);
    assert_int_equal(segment_log_last_index(f->storage.log), last - 1);
    f->sent_count = 0;
}

/* Member 1 of three, which acknowledged entry 3 to the leader, 2, and lost it. 3 never had it. */
static void open_cut(struct fixture *f)
{
    const struct fixture_entry entries[] = {fixture_command(2), fixture_command(2)};
    fixture_open(f, 3, 3);
    fixture_append(f, 2, 2, 1, 1, 1, entries, 2);
    fixture_write(f);
    lose_last_entry(f);
}

/* Does it vote for `from` in that term, whose log ends so? */
static bool votes(struct fixture *f, uint64_t from, uint64_t term, uint64_t last,
                  uint64_t last_term)
{
    f->sent_count = 0;
    fixture_receive(f, from, fixture_vote_request(from, term, last, last_term));
    fixture_write(f);
    const struct replica_outbound *answer = fixture_sent(f, RAFT_REQUEST_VOTE_RESULT);
    return answer != NULL && answer->message.request_vote_result.vote_granted;
}

static void who_lacks_the_entry_is_not_elected_with_the_vote_of_who_lost_it(void **state)
{
    (void)state;
    struct fixture f;
    open_cut(&f);
    assert_false(votes(&f, 3, 3, 2, 2)); // Has 2 more? It did not say yet.
    assert_true(votes(&f, 2, 4, 3, 2));
    fixture_restart(&f);
    assert_false(votes(&f, 3, 5, 2, 2)); // Nor after another start.
    assert_false(votes(&f, 2, 6, 1, 1)); // Now 3 is known to have more.
    assert_true(votes(&f, 3, 7, 2, 2));
    fixture_close(&f);
}

static void who_lost_an_entry_is_not_elected_before_it_knows_that_nobody_has_it(void **state)
{
    (void)state;
    struct fixture f;
    open_cut(&f);
    struct raft_message granted = {.type = RAFT_REQUEST_VOTE_RESULT};
    granted.request_vote_result = (struct raft_request_vote_result){
        .version = 2, .term = fixture_term(&f), .vote_granted = true, .pre_vote = true};
    fixture_pass(&f, 2 * FIXTURE_E, true);
    assert_int_equal(replica_raft_state(f.replica), RAFT_CANDIDATE);
    assert_int_equal(fixture_sent(&f, RAFT_REQUEST_VOTE)->message.request_vote.last_log_index, 2);
    fixture_receive(&f, 3, granted);
    assert_true(fixture_sent(&f, RAFT_REQUEST_VOTE)->message.request_vote.pre_vote);
    assert_false(votes(&f, 2, fixture_term(&f), 1, 1));
    assert_true(votes(&f, 3, fixture_term(&f), 2, 2));
    fixture_receive(&f, 3, granted);
    fixture_write(&f);
    assert_false(fixture_sent(&f, RAFT_REQUEST_VOTE)->message.request_vote.pre_vote);
    fixture_close(&f);
}

static void a_leader_that_hands_over_to_who_lost_an_entry_keeps_its_term(void **state)
{
    (void)state;
    struct fixture f;
    open_cut(&f);
    uint64_t term = fixture_term(&f);
    struct raft_message now = {.type = RAFT_TIMEOUT_NOW};
    now.timeout_now = (struct raft_timeout_now){
        .version = 1, .term = term, .last_log_index = 2, .last_log_term = 2};
    fixture_append(&f, 2, 2, 2, 2, 2, NULL, 0);
    fixture_receive(&f, 2, now);
    assert_int_equal(fixture_term(&f), term);
    const struct fixture_entry entry = fixture_command(2);
    fixture_append(&f, 2, 2, 2, 2, 2, &entry, 1);
    fixture_write(&f);
    hear_log_end(&f, 3);
    now.timeout_now.last_log_index = 3;
    fixture_receive(&f, 2, now);
    assert_int_equal(fixture_term(&f), term + 1);
    fixture_close(&f);
}

static void an_entry_of_a_leader_ends_the_caution(void **state)
{
    (void)state;
    struct fixture f;
    open_cut(&f);
    const struct fixture_entry again = fixture_command(2);
    fixture_append(&f, 2, 2, 2, 2, 2, NULL, 0); // A heartbeat: that fits, but fills nothing.
    fixture_pass(&f, 3 * FIXTURE_E, true);
    assert_false(votes(&f, 3, 3, 3, 2));
    fixture_append(&f, 2, 3, 2, 2, 2, &again, 1); // A later leader's, but not of its term.
    fixture_pass(&f, 3 * FIXTURE_E, true);
    assert_false(votes(&f, 3, 4, 3, 2));
    const struct fixture_entry barrier = fixture_command(4);
    fixture_append(&f, 2, 4, 3, 2, 2, &barrier, 1);
    fixture_pass(&f, 3 * FIXTURE_E, true);
    assert_true(votes(&f, 3, 5, 4, 4));
    fixture_close(&f);
}

static void only_an_operator_ends_the_wait_for_an_absent_voter(void **state)
{
    (void)state;
    struct fixture f;
    open_cut(&f);
    f.now += 24 * 3600 * 1000;
    assert_false(votes(&f, 3, 3, 2, 2));
    assert_true(replica_awaits(f.replica, 2));
    assert_false(replica_awaits(f.replica, 3));
    replica_accept_loss(f.replica);
    assert_true(votes(&f, 3, 4, 2, 2));
    fixture_close(&f);
}

static void a_partly_refilled_log_is_cautious_after_a_restart(void **state)
{
    (void)state;
    struct fixture f;
    open_cut(&f);
    const struct fixture_entry entry = fixture_command(2);
    hear_log_end(&f, 4);
    fixture_append(&f, 2, 2, 2, 2, 2, &entry, 1);
    fixture_write(&f);
    fixture_restart(&f);
    assert_false(votes(&f, 3, 3, 3, 2));
    fixture_close(&f);
}

static void a_candidate_with_an_entry_of_a_later_term_is_backed_at_once(void **state)
{
    (void)state;
    struct fixture f;
    open_cut(&f);
    assert_true(votes(&f, 3, 4, 4, 3));
    fixture_close(&f);
}

static void a_membership_change_is_marked_before_it_is_acknowledged(void **state)
{
    (void)state;
    struct fixture f;
    fixture_open(&f, 2, 3);
    const int roles[] = {RAFT_VOTER, RAFT_VOTER, RAFT_VOTER};
    const struct fixture_entry change = {2, LOG_FRAME_CHANGE, fixture_membership(&f, roles, 3)};
    fixture_append(&f, 2, 2, 1, 1, 1, &change, 1);
    fixture_write(&f);
    struct directory directory = sim_disk_directory(f.disk);
    struct log_mark_file file;
    struct log_mark mark;
    assert_int_equal(log_mark_open(&file, &directory, &mark), STATUS_OK);
    assert_int_equal(mark.index, 2);
    log_mark_close(&file);
    fixture_close(&f);
}

static void who_has_a_log_that_ends_where_it_was_written_votes_at_once(void **state)
{
    (void)state;
    struct fixture f;
    open_cut(&f);
    const struct fixture_entry entry = fixture_command(2);
    fixture_append(&f, 2, 2, 2, 2, 2, &entry, 1);
    fixture_write(&f);
    hear_log_end(&f, 3);
    fixture_restart(&f);
    assert_true(votes(&f, 3, 3, 3, 2));
    fixture_close(&f);
}

/* Member 1 of three, as a restore leaves it: its log ends with entry 2 of term 2. */
static void open_restored(struct fixture *f)
{
    const struct fixture_entry entry = fixture_command(2);
    const struct term_vote_state mark = {.term = 2, .caution_term = CAUTION_RESTORED + 2};
    fixture_open(f, 3, 3);
    fixture_append(f, 2, 2, 1, 1, 1, &entry, 1);
    fixture_write(f);
    assert_int_equal(term_vote_store(&f->storage.term_vote, &mark), STATUS_OK);
    fixture_restart(f);
}

static void a_restored_majority_begins_without_the_rest(void **state)
{
    (void)state;
    struct fixture f;
    open_restored(&f);
    assert_false(replica_awaits(f.replica, 3));
    assert_true(votes(&f, 2, 3, 2, 2));
    fixture_restart(&f);
    assert_false(replica_cautious(f.replica));
    fixture_close(&f);
}

static void who_is_restored_into_a_group_that_has_run_hears_every_voter(void **state)
{
    (void)state;
    struct fixture f;
    open_restored(&f);
    assert_false(votes(&f, 2, 4, 5, 3));
    assert_true(replica_awaits(f.replica, 3));
    assert_false(votes(&f, 3, 4, 2, 2)); // Restored too.
    fixture_restart(&f);
    assert_false(votes(&f, 2, 5, 5, 3));
    assert_true(votes(&f, 3, 6, 9, 3));
    assert_false(votes(&f, 2, 7, 5, 3));
    fixture_close(&f);
}

static void a_restored_replica_is_cautious_until_it_has_the_leaders_whole_log(void **state)
{
    (void)state;
    struct fixture f;
    const struct fixture_entry entry = fixture_command(3);
    struct replica_inbound end = {.from = 2, .header.log_end = true};
    end.header.message.type = RAFT_APPEND_ENTRIES;
    end.header.message.append_entries =
        (struct raft_append_entries){.term = 3, .prev_log_index = 4, .prev_log_term = 3};
    open_restored(&f);
    replica_receive(f.replica, &end);
    fixture_append(&f, 2, 3, 2, 2, 2, &entry, 1);
    fixture_write(&f);
    assert_true(replica_cautious(f.replica));
    fixture_append(&f, 2, 3, 3, 3, 3, &entry, 1);
    fixture_write(&f);
    assert_false(replica_cautious(f.replica));
    fixture_close(&f);
}

static void an_accepted_loss_spares_what_a_running_voter_has(void **state)
{
    (void)state;
    struct fixture f;
    open_cut(&f);
    assert_false(votes(&f, 2, 3, 3, 2));
    replica_accept_loss(f.replica);
    assert_false(votes(&f, 3, 4, 2, 2));
    f.now += (uint64_t)5 * FIXTURE_E;
    assert_true(votes(&f, 3, 5, 2, 2));
    fixture_close(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_lacks_the_entry_is_not_elected_with_the_vote_of_who_lost_it),
        cmocka_unit_test(who_lost_an_entry_is_not_elected_before_it_knows_that_nobody_has_it),
        cmocka_unit_test(a_leader_that_hands_over_to_who_lost_an_entry_keeps_its_term),
        cmocka_unit_test(an_entry_of_a_leader_ends_the_caution),
        cmocka_unit_test(only_an_operator_ends_the_wait_for_an_absent_voter),
        cmocka_unit_test(a_partly_refilled_log_is_cautious_after_a_restart),
        cmocka_unit_test(a_candidate_with_an_entry_of_a_later_term_is_backed_at_once),
        cmocka_unit_test(a_membership_change_is_marked_before_it_is_acknowledged),
        cmocka_unit_test(who_has_a_log_that_ends_where_it_was_written_votes_at_once),
        cmocka_unit_test(an_accepted_loss_spares_what_a_running_voter_has),
        cmocka_unit_test(a_restored_majority_begins_without_the_rest),
        cmocka_unit_test(who_is_restored_into_a_group_that_has_run_hears_every_voter),
        cmocka_unit_test(a_restored_replica_is_cautious_until_it_has_the_leaders_whole_log),
    };
    return cmocka_run_group_tests_name("replica_caution", tests, NULL, NULL);
}
