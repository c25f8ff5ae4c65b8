/* Whom the record, a replica and its peers believe. Sets of nodes are written as digits. */
#include "tests/support/test.h"

#include "broker/core/cluster/succession.h"
#include "broker/host/rules/supersession.h"
#include "broker/host/storage/departure.h"
#include "raft-glue/wire/replica_hello.h"

#include <stdlib.h>

#define DAY(n) (UINT64_C(1700000000000) + (n)*UINT64_C(86400000))
#define BORN(n) lineage_new_id(DAY(n), 0)
#define EPOCH(n) epoch_after(0, DAY(n))

static struct node_set nodes(unsigned digits)
{
    struct node_set set = {0};
    for (; digits > 0; digits /= 10) {
        node_set_put(&set, digits % 10, true);
    }
    return set;
}

static void the_record_follows_only_a_successor(void **state)
{
    (void)state;
    const struct topology_group group = {.replicas = nodes(145),
                                         .lineage = {BORN(2), EPOCH(4), 90}};
    const struct {
        struct lineage lineage;
        unsigned voters;
        enum succession expected;
    } rows[] = {
        {{BORN(2), EPOCH(4), 95}, 14, SUCCESSION_SAME},
        {{BORN(2), EPOCH(5), 40}, 4, SUCCESSION_RECOVERED},
        {{BORN(6), 0, 1}, 145, SUCCESSION_REPLACED},
        {{BORN(6), 0, 1}, 1, SUCCESSION_RIVAL},
        {{0, 0, 1}, 1, SUCCESSION_RIVAL},
        {{BORN(2), 0, 200}, 23, SUCCESSION_RIVAL},
        {{BORN(2), EPOCH(4), 50}, 1, SUCCESSION_RIVAL},
        {{BORN(0), EPOCH(1), 200}, 23, SUCCESSION_RIVAL},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct group_report report = {.term = epoch_first_term(rows[i].lineage.epoch) + 1000,
                                            .lineage_id = rows[i].lineage.id,
                                            .change = rows[i].lineage.change,
                                            .voters = nodes(rows[i].voters),
                                            .well = nodes(rows[i].voters)};
        assert_int_equal(succession_of(&group, &report), rows[i].expected);
    }
}

static void a_topology_that_may_be_behind_supersedes_nothing(void **state)
{
    (void)state;
    struct topology_group group = {.replicas = nodes(145), .lineage = {BORN(2), EPOCH(4), 90}};
    const struct {
        struct replica_standing replica;
        bool superseded;
    } rows[] = {
        {{2, {BORN(2), 0, 1}, .voter = true}, true},
        {{1, {BORN(6), 0, 1}, .sole = true}, true},
        {{1, {BORN(2), EPOCH(4), 50}, .sole = true}, true},
        {{4, {BORN(2), 0, 1}, .outdated = true}, true},
        {{4, {BORN(2), 0, 1}, .voter = true}, false},
        {{1, {BORN(2), EPOCH(5), 50}, .sole = true}, false},
        {{1, {BORN(2), EPOCH(4), 99}, .sole = true}, false},
        {{1, {BORN(6), 0, 1}, .voter = true}, false},
        {{6, {BORN(6), 0, 30}, .voter = true}, false},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_int_equal(replica_is_superseded(&rows[i].replica, &group), rows[i].superseded);
    }
    group.lineage.epoch = 0;
    assert_true(
        replica_is_superseded(&(struct replica_standing){2, {0, 0, 1}, .voter = true}, &group));
    assert_false(
        replica_is_superseded(&(struct replica_standing){4, {0, 0, 1}, .voter = true}, &group));
}

static void a_recovered_record_learns_the_moves_and_groups_that_it_lost(void **state)
{
    (void)state;
    struct topology *record = topology_copy(NULL);
    topology_add_group(record, slice_text(METADATA_GROUP), METADATA_NUMBER);
    struct topology_group *group = topology_add_group(record, slice_text("broker-a"), 0);
    group->lineage = (struct lineage){BORN(0), 0, 10};
    group->replicas = nodes(123);
    group->left = nodes(4);
    struct topology *former = topology_copy(record);
    struct topology *stale = topology_copy(record);
    topology_add_group(former, slice_text("broker-b"), 1)->state = GROUP_ACTIVE;
    for (size_t i = 1; i <= 2; i++) {
        former->groups[i].lineage.change = 20;
        former->groups[i].replicas = former->groups[i].placed = nodes(456);
    }
    assert_true(succession_merge(record, former));
    assert_false(succession_merge(record, former));
    assert_false(succession_merge(record, stale));
    for (size_t i = 1; i <= 2; i++) {
        assert_true(node_set_equals(&record->groups[i].placed, &former->groups[i].placed));
        assert_int_equal(node_set_count(&record->groups[i].left), 0);
    }
    free(record);
    free(former);
    free(stale);
}

static void peers_exchange_data_only_within_a_lineage_and_epoch(void **state)
{
    (void)state;
    const struct hello_lineage own = {BORN(0), epoch_first_term(EPOCH(1)), false};
    const struct {
        struct hello_lineage lineage;
        enum hello_kind kind;
        enum hello_answer expected;
    } rows[] = {
        {{0, 0, false}, HELLO_LINK, HELLO_WELCOME},
        {{0, own.term + 5, true}, HELLO_LINK, HELLO_WELCOME},
        {{BORN(2), own.term, true}, HELLO_LINK, HELLO_OTHER_LINEAGE},
        {{own.id, DAY(9), false}, HELLO_LINK, HELLO_SUPERSEDED}, // As release 0.3 restores.
        {{own.id, 7, true}, HELLO_FETCH, HELLO_SUPERSEDED},
        {{0, 7, false}, HELLO_FETCH, HELLO_WELCOME},
        {{0, epoch_first_term(EPOCH(2)), false}, HELLO_FETCH, HELLO_OTHER_LINEAGE},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct hello hello = {.version = HELLO_VERSION,
                              .kind = rows[i].kind,
                              .lineage = rows[i].lineage,
                              .cluster = slice_text("c"),
                              .group = slice_text("g")};
        struct buf bytes = {0};
        size_t size;
        hello_encode(&hello, &bytes);
        assert_int_equal(hello_decode(buf_slice(&bytes), &hello, &size), STATUS_OK);
        assert_int_equal(hello_judge_lineage(&hello, own), rows[i].expected);
        buf_close(&bytes);
    }
}

static void a_log_that_went_on_after_its_departure_is_kept(void **state)
{
    (void)state;
    struct topology *record = topology_copy(NULL);
    struct topology_group group = {.state = GROUP_CLOSING, .replicas = nodes(123)};
    record->operation_count = 2;
    record->operations[0] = (struct topology_operation){
        .kind = KIND_RETIRE_GROUP, .state = OPERATION_DONE, .ended_ms = DAY(1)};
    record->operations[1] = (struct topology_operation){.kind = KIND_REBALANCE};
    assert_int_equal(departure_latest_ms(record, &group), UINT64_MAX);
    record->operations[1].state = OPERATION_DONE;
    record->operations[1].ended_ms = DAY(3);
    struct departure moved = {departure_drained(&group, 1), departure_latest_ms(record, &group)};
    assert_true(departure_covers(&moved, false, DAY(3) + 1000));
    assert_false(departure_covers(&moved, false, DAY(4)));
    assert_false(departure_covers(&moved, true, DAY(0)));
    group.state = GROUP_RETIRED;
    struct departure retired = {0, departure_latest_ms(record, &group)};
    assert_true(departure_covers(&retired, false, DAY(0)));
    assert_false(departure_covers(&retired, false, DAY(2)));
    group.state = GROUP_UNLISTED;
    retired.drained = departure_drained(&group, 1);
    assert_true(departure_covers(&retired, false, DAY(2)));
    assert_false(departure_covers(&retired, true, DAY(2)));
    free(record);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_record_follows_only_a_successor),
        cmocka_unit_test(a_topology_that_may_be_behind_supersedes_nothing),
        cmocka_unit_test(a_recovered_record_learns_the_moves_and_groups_that_it_lost),
        cmocka_unit_test(a_log_that_went_on_after_its_departure_is_kept),
        cmocka_unit_test(peers_exchange_data_only_within_a_lineage_and_epoch),
    };
    return cmocka_run_group_tests_name("lineage_rules", tests, NULL, NULL);
}
