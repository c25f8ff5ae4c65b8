/* Writes lost work to the server's log. Every replica does, since the leader may die first, and a
 * start repeats what is not dismissed. */
#include "broker/core/backlogs/backlog_passes.h"
#include "broker/machine/consumers/losses.h"

#include <inttypes.h>

enum { LINES_MAX = 16 };

void loss_lines_write(struct broker *broker)
{
    struct backlogs *backlogs = broker->backlogs;
    uint64_t total = 0;
    size_t count = 0;
    for (enum work_kind kind = 0; broker->machine != NULL && kind < WORK_KINDS; kind++) {
        total += machine_lost_total(broker->machine, kind);
    }
    if (total <= backlogs->logged_total) {
        return;
    }
    MAP_FOREACH(node, machine_losses(broker->machine))
    {
        const struct loss *loss = CONTAINER_OF(node, struct loss, node);
        if (loss->index > backlogs->logged_index && count++ < LINES_MAX) {
            log_warn(
                broker->log, "retention deleted unfinished work",
                "kind=%s group=%.*s topic=%.*s total=%" PRIu64 " rule=%s; see `raftmq loss list`",
                work_kind_name(loss->owner.kind), SLICE_ARGS(loss->owner.group),
                SLICE_ARGS(loss->owner.topic), loss->count, loss_rule_name(loss->eviction.rule));
        }
    }
    if (count > LINES_MAX) {
        log_warn(broker->log, "retention deleted unfinished work of further groups",
                 "records=%zu; see `raftmq loss list`", count - LINES_MAX);
    }
    backlogs->logged_total = total;
    backlogs->logged_index = machine_applied_index(broker->machine);
}
