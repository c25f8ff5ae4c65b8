#include "common/base/states.h"

#include "common/base/check.h"

#include <stdio.h>

void state_check_at(const struct state_rule *rules, unsigned from, unsigned to, const char *file,
                    int line, const char *function)
{
    if (!state_allows(rules, from, to)) {
        char text[128];
        snprintf(text, sizeof text, "state %s may follow %s", rules[to].name, rules[from].name);
        check_assert_failed(text, file, line, function);
    }
}
