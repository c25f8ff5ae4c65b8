/* Slow requests of one user, and searches of many, leave a place for others. */
#include "tests/support/test.h"

#include "broker/http/api_turns.h"

static void a_place_stays_free(void **state)
{
    struct api_turns turns;
    struct api_turn all[] = {{.user = "ann", .searches = true}, {.user = "ann", .searches = true},
                             {.user = "ann", .searches = true}, {.user = "bob", .searches = true},
                             {.user = "eve", .searches = true}, {.user = "admin"}};
    const bool runs[] = {true, true, false, true, false, true};
    (void)state;
    api_turns_init(&turns);
    for (size_t i = 0; i < sizeof runs; i++) {
        assert_int_equal(api_turn_take(&turns, &all[i], 0), runs[i]);
    }
    api_turn_end(&turns, &all[0]);
    assert_true(api_turn_take(&turns, &all[4], 0));
    api_turns_close(&turns);
}

static void no_user_takes_every_place(void **state)
{
    struct api_turns turns;
    struct api_turn own[TURNS_RUNNING_MAX];
    struct api_turn other = {.user = "admin"};
    (void)state;
    api_turns_init(&turns);
    for (int i = 0; i < TURNS_RUNNING_MAX; i++) {
        own[i] = (struct api_turn){.user = "ann"};
        assert_int_equal(api_turn_take(&turns, &own[i], 1), i < TURNS_RUNNING_MAX - 1);
    }
    assert_true(api_turn_take(&turns, &other, 0));
    api_turns_close(&turns);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_place_stays_free),
                                       cmocka_unit_test(no_user_takes_every_place)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
