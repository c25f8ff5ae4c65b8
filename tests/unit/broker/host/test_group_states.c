#include "tests/support/test.h"

#include "broker/host/rules/group_states.h"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

static bool recovery_aborts(enum recovery from, enum recovery to)
{
    pid_t child = fork();
    if (child == 0) {
        close(STDERR_FILENO);
        recovery_move(&from, to);
        _exit(0);
    }
    int status = 0;
    assert_int_equal(waitpid(child, &status, 0), child);
    return WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT;
}

static void a_replica_is_replaced_only_after_its_corruption_was_found(void **state)
{
    (void)state;
    assert_false(recovery_aborts(RECOVERY_LOG_CORRUPT, RECOVERY_REPLACE));
    assert_false(recovery_aborts(RECOVERY_STORE_CORRUPT, RECOVERY_REBUILD_STORE));
    assert_true(recovery_aborts(RECOVERY_NONE, RECOVERY_REPLACE));
    assert_true(recovery_aborts(RECOVERY_STORE_CORRUPT, RECOVERY_REPLACE));
    assert_true(recovery_aborts(RECOVERY_NONE, RECOVERY_REBUILD_STORE));
}

static void every_finding_may_come_in_every_state(void **state)
{
    (void)state;
    const enum recovery findings[] = {RECOVERY_STORE_CORRUPT, RECOVERY_LOG_CORRUPT,
                                      RECOVERY_CATCH_UP, RECOVERY_ALONE};
    for (enum recovery from = RECOVERY_NONE; from <= RECOVERY_ALONE; from++) {
        for (size_t i = 0; i < sizeof findings / sizeof findings[0]; i++) {
            enum recovery now = from;
            recovery_escalate(&now, findings[i]);
            assert_int_equal(now, from > findings[i] ? from : findings[i]);
            recovery_move(&now, RECOVERY_NONE);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_replica_is_replaced_only_after_its_corruption_was_found),
        cmocka_unit_test(every_finding_may_come_in_every_state),
    };
    return cmocka_run_group_tests_name("group_states", tests, NULL, NULL);
}
