#include "admin/commands/dev/dev_faults.h"

int dev_fault_next_kill(struct dev_fault_plan *plan, uint64_t now_ms, int group_count)
{
    if (plan->period_ms > 0 && plan->due_ms == 0) {
        plan->due_ms =
            now_ms + (plan->period_ms / 2) + random_below(&plan->random, plan->period_ms);
    }
    if (plan->period_ms == 0 || now_ms < plan->due_ms) {
        return -1;
    }
    plan->due_ms = 0;
    return (int)random_below(&plan->random, (uint64_t)group_count);
}
