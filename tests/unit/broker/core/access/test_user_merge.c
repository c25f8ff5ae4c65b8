/* Copies of a user that changed apart. */
#include "tests/support/test.h"

#include "broker/core/access/user_merge.h"

#define ENTRY(resource) "{\"resource\":\"" resource "\"}"
#define FIELDS(secret, entries)                                                                    \
    "{\"password\":\"" secret "\",\"policies\":[{\"entries\":[" entries                            \
    "],\"policyType\":\"Custom\"}]"
#define PLAIN(secret, entries) FIELDS(secret, entries) "}"
#define STAMPED(secret, entries, stamps) FIELDS(secret, entries) ",\"stamps\":{" stamps "}}"

/* From before level 4, and granted B at 30. */
#define STALE STAMPED("old", ENTRY("A") "," ENTRY("B"), "\"Custom B\":30,\"all\":10")

/* In either order; and neither copy changes the result again, or they would travel for ever. */
static void expect(uint64_t stamp, const char *record, const char *plain)
{
    const struct user_copy copies[] = {{30, slice_text(STALE)}, {stamp, slice_text(record)}};
    struct buf merged = {0};
    struct buf again = {0};
    uint64_t result = user_merge(copies[0], copies[1], &merged);
    const struct user_copy both = {result, slice_text(buf_text(&merged))};
    const struct user_copy pairs[][2] = {
        {copies[1], copies[0]}, {both, copies[0]}, {both, copies[1]}};
    for (size_t i = 0; i < sizeof pairs / sizeof pairs[0]; i++) {
        buf_clear(&again);
        assert_int_equal(user_merge(pairs[i][0], pairs[i][1], &again), result);
        assert_true(slice_equals(buf_slice(&again), both.record));
    }
    user_strip_stamps(&merged);
    assert_string_equal(buf_text(&merged), plain);
    buf_close(&merged);
    buf_close(&again);
}

static void revocations_stay(void **state)
{
    (void)state;
    expect(20, STAMPED("new", "", "\"Custom A\":20,\"all\":10,\"password\":19"),
           PLAIN("new", ENTRY("B")));
    expect(20, STAMPED("old", "", "\"Custom\":20,\"all\":10"), PLAIN("old", ENTRY("B")));
}

static void a_deletion_means_the_user_born_before_it(void **state)
{
    (void)state;
    expect(20, "", "");
    expect(5, "", PLAIN("old", ENTRY("A") "," ENTRY("B")));
    expect(25, STAMPED("new", "", "\"all\":20,\"born\":25,\"password\":25"),
           PLAIN("new", ENTRY("B")));
}

static void an_earlier_release_writes_the_whole_user(void **state)
{
    (void)state;
    expect(20, PLAIN("new", ""), PLAIN("new", ENTRY("B")));
    expect(40, PLAIN("new", ENTRY("C")), PLAIN("new", ENTRY("C")));
    expect(30, PLAIN("old", ENTRY("A") "," ENTRY("B")), PLAIN("old", ENTRY("A") "," ENTRY("B")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(revocations_stay),
        cmocka_unit_test(a_deletion_means_the_user_born_before_it),
        cmocka_unit_test(an_earlier_release_writes_the_whole_user),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
