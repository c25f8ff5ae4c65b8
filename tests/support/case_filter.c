/* Linked into every unit test program: with RAFTMQ_CASE set, it runs only the case of that name. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

__attribute__((constructor)) static void filter_cases(void)
{
    cmocka_set_test_filter(getenv("RAFTMQ_CASE"));
}
