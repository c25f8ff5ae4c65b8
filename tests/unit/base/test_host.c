/* Addresses: the forms that are accepted, their canonical text, and equality. */
#include "tests/support/test.h"

#include "common/base/cluster/host.h"

#include <stdio.h>

static struct host parsed(const char *text)
{
    struct host host;
    assert_int_equal(host_parse(slice_text(text), &host), STATUS_OK);
    return host;
}

static void every_form_has_a_canonical_text(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"010.1.2.3:80", "10.1.2.3:80"},
        {"[FD00:0::1]:10911", "[fd00::1]:10911"},
        {"fd00:0:0:0:0:0:0:1:10911", "[fd00::1]:10911"},
        {"mq_1.a-b.example.:1", "mq_1.a-b.example.:1"},
        {"3f2a:65535", "3f2a:65535"},
    };
    char text[HOST_TEXT_SIZE];
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_string_equal(host_text(parsed(cases[i][0]), text), cases[i][1]);
        assert_true(host_equals(parsed(cases[i][0]), parsed(cases[i][1])));
    }
    assert_false(host_equals(parsed("a:1"), parsed("b:1")));
    assert_false(host_equals(parsed("a:1"), parsed("0.0.0.0:1")));
    assert_ptr_equal(parsed("[0::0]:1").name, HOST_ANY);
}

static void malformed_addresses_are_rejected(void **state)
{
    (void)state;
    static const char *const bad[] = {"",        ":1",     "a",          "a:",    "a:-1",
                                      "a:65536", "-a:1",   "a..b:1",     "[a]:1", "[::1]",
                                      "[::1:1",  "10.1:1", "http://a:1", "a\n:1"};
    struct host host;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_int_equal(host_parse(slice_text(bad[i]), &host), STATUS_MALFORMED);
    }
    assert_int_equal(host_parse_ipv4(slice_text("a:1"), &host), STATUS_MALFORMED);
}

static void a_full_name_table_keeps_the_known_names(void **state)
{
    (void)state;
    struct host known = parsed("known:1");
    struct host host;
    enum status status = STATUS_OK;
    for (int i = 0; i <= HOST_NAMES_MAX && status == STATUS_OK; i++) {
        char text[32];
        snprintf(text, sizeof text, "h%d:1", i);
        status = host_parse(slice_text(text), &host);
    }
    assert_int_equal(status, STATUS_LIMIT);
    assert_true(host_equals(known, parsed("known:1")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_form_has_a_canonical_text),
        cmocka_unit_test(malformed_addresses_are_rejected),
        cmocka_unit_test(a_full_name_table_keeps_the_known_names),
    };
    return cmocka_run_group_tests_name("host", tests, NULL, NULL);
}
