#include "admin/commands/dev/dev_faults.h"

#include "admin/format/output.h"

#include <limits.h>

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

void dev_fault_show(struct dev_fault_plan *plan, const char *directory, int node, FILE *out)
{
    char path[PATH_MAX];
    char line[1024];
    snprintf(path, sizeof path, "%s/node-%d.log", directory, node);
    FILE *log = fopen(path, "re");
    if (log == NULL) {
        return;
    }
    if (out == NULL && fseek(log, 0, SEEK_END) == 0) {
        plan->shown[node] = ftell(log);
    }
    // Stop before a line without a newline, because the node is still writing it.
    while (out != NULL && fseek(log, plan->shown[node], SEEK_SET) == 0 &&
           fgets(line, sizeof line, log) != NULL && !feof(log)) {
        plan->shown[node] = ftell(log);
        line[strcspn(line, "\n")] = '\0';
        if (strstr(line, "fault: ") != NULL) {
            output_line(out, "%s", line);
        }
    }
    fclose(log);
}
