/* txn: transactions are listed, shown and settled. */
#include "tests/unit/admin/cli_fixture.h"

#include "common/remoting/codes.h"
#include "common/remoting/extension.h"

#include <jansson.h>
#include <stdio.h>

static void transactions_are_listed_page_by_page(void **state)
{
    (void)state;
    assert_int_equal(run("txn list -s expired -g pay -n @"), CLI_OK);
    assert_int_equal(script.asked, 2);
    assert_string_equal(script.last[0], "expired");
    assert_string_equal(script.last[1], "pay");
    assert_string_equal(script.last[2], "100");
    assert_contains(output, "broker-a:100");
    assert_contains(output, "broker-a:200");
    assert_contains(output, "1d 2h");
    assert_contains(output, "5s");
    assert_contains(output, "due");
    assert_contains(output, "waits");
    script.asked = 0;
    assert_int_equal(run("txn list -m 1 -n @ -o json"), CLI_OK);
    assert_int_equal(script.asked, 1);
    assert_string_equal(script.last[3], "1");
    assert_contains(output, "\"more\": true");
    json_t *rows = json_loads(output, 0, NULL);
    assert_int_equal(json_array_size(rows), 1);
    assert_string_equal(json_string_value(json_object_get(json_array_get(rows, 0), "broker")),
                        "broker-a");
    json_decref(rows);
    assert_int_equal(run("txn list -m 1 -n @"), CLI_OK);
    assert_contains(errors, "broker-a has more transactions than the first 1");
}

static void one_transaction_is_shown(void **state)
{
    (void)state;
    assert_int_equal(run("txn show broker-a:100 -n @"), CLI_OK);
    assert_contains(output, "broker-a:100");
    assert_contains(output, "orders");
    assert_contains(output, "waits");
    assert_int_equal(run("txn show broker-a:1 -n @"), CLI_NOT_FOUND);
}

static void a_transaction_is_settled_by_its_name(void **state)
{
    (void)state;
    const char *const actions[] = {"commit", "rollback", "recheck"};
    for (size_t i = 0; i < 3; i++) {
        char line[64];
        snprintf(line, sizeof line, "txn %s broker-a:123456789012 -n @", actions[i]);
        assert_int_equal(run(line), CLI_OK);
        assert_string_equal(script.last[0], "123456789012");
        assert_string_equal(script.last[1], actions[i]);
    }
    assert_int_equal(run("txn commit broker-x:1 -n @"), CLI_NOT_FOUND);
    script.refuse_request = REQUEST_RAFTMQ_TXN_SETTLE;
    script.refuse_code = RESPONSE_QUERY_NOT_FOUND;
    assert_int_equal(run("txn commit broker-a:1 -n @"), CLI_NOT_FOUND);
    assert_contains(errors, "because");
    script.refuse_code = RESPONSE_SYSTEM_ERROR; // As raftmq says of one decided, and of none.
    assert_int_equal(run("txn commit broker-a:100 -n @"), CLI_FAILED);
    assert_int_equal(run("txn commit broker-a:1 -n @"), CLI_NOT_FOUND);
    script.refuse_code = RESPONSE_SERVICE_NOT_AVAILABLE;
    assert_int_equal(run("txn commit broker-a:1 -n @"), CLI_UNREACHABLE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        server_test(transactions_are_listed_page_by_page),
        server_test(one_transaction_is_shown),
        server_test(a_transaction_is_settled_by_its_name),
    };
    return cmocka_run_group_tests_name("txn", tests, NULL, NULL);
}
