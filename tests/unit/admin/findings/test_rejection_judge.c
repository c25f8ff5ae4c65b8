/* The servers' accounts of rejections are summed up once, and become findings. */
#include "tests/support/test.h"

#include "admin/findings/applications/rejection_judge.h"
#include "admin/format/output.h"

static json_t *report(const char *server, const char *client, int last_ms, bool passing)
{
    return json_pack("{s:[{s:s, s:s, s:s, s:s, s:s, s:s, s:i, s:i, s:i, s:[s], s:b}]}",
                     "observations", "kind", "requests-rejected", "server", server, "port",
                     "broker", "request", "SEND", "reason", "WRONG", "error", client, "count", 3,
                     "firstTime", last_ms - 1, "lastTime", last_ms, "clients", client, "passing",
                     passing);
}

static void each_node_counts_once_and_the_latest_error_is_shown(void **state)
{
    (void)state;
    json_t *reports = json_pack("[o, o, o, o]", report("node 1", "10.0.0.1:1", 50, false),
                                report("node 1", "10.0.0.1:1", 50, false),
                                report("node 2", "10.0.0.10:2", 90, false),
                                report("node 3", "10.0.0.1:3", 20, false));
    json_t *rows = rejections_merge(reports);
    const json_t *row = json_array_get(rows, 0);
    assert_int_equal(json_array_size(rows), 1);
    assert_int_equal(json_member_number(row, "count"), 9);
    assert_int_equal(json_member_number(row, "firstTime"), 19);
    assert_string_equal(json_member_word(row, "error"), "10.0.0.10:2");
    assert_int_equal(json_array_size(json_object_get(row, "servers")), 3);
    assert_int_equal(json_array_size(json_object_get(row, "clients")), 2);
    json_decref(rows);
    json_decref(reports);
}

static size_t found(bool passing, bool degraded)
{
    json_t *reports = json_pack("[o]", report("node 1", "10.0.0.1:1", 50, passing));
    json_t *findings = json_array();
    rejections_judge(reports, degraded, findings);
    size_t count = json_array_size(findings);
    json_decref(findings);
    json_decref(reports);
    return count;
}

static void a_problem_of_the_cluster_explains_only_what_could_not_be_served(void **state)
{
    (void)state;
    assert_int_equal(found(true, true), 0);
    assert_int_equal(found(true, false), 1);
    assert_int_equal(found(false, true), 1);
}

static void a_flood_of_one_cause_leaves_room_for_another(void **state)
{
    (void)state;
    json_auto_t *reports = json_pack("[o]", report("node 1", "10.0.0.1:1", 50, false));
    json_auto_t *findings = json_array();
    json_t *rows = json_object_get(json_array_get(reports, 0), "observations");
    for (int i = 0; i < 300; i++) {
        json_t *row = json_copy(json_array_get(rows, 0));
        json_object_update_new(row, json_pack("{s:s, s:o, s:i}", "user", "flood", "topic",
                                              json_sprintf("T%d", i), "lastTime", 60));
        json_array_append_new(rows, row);
    }
    rejections_judge(reports, false, findings);
    assert_int_equal(json_array_size(findings), 10 + 1 + 1); // The last counts what is left out.
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_node_counts_once_and_the_latest_error_is_shown),
        cmocka_unit_test(a_flood_of_one_cause_leaves_room_for_another),
        cmocka_unit_test(a_problem_of_the_cluster_explains_only_what_could_not_be_served),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
