#include "tests/sim/cluster/sim_invariants.h"

#include "broker/core/replication/batch_invariants.h"
#include "broker/host/life_cycle_invariants.h"
#include "broker/machine/transactions/transaction_invariants.h"
#include "tests/sim/os/sim_loop.h"

#include <inttypes.h>

enum { ENTRIES_PER_FULL_CHECK = 256 };

enum status __real_group_open(struct group_host *host);
enum status __wrap_group_open(struct group_host *host);

static void check_transactions(const struct broker *broker, enum checked_outcomes outcomes)
{
    uint64_t position = 0;
    const char *broken = transaction_table_invariants(broker->machine, outcomes, &position);
    if (broken != NULL) {
        sim_violation("invariants",
                      "%s of %s breaks \"%s\" at index %" PRIu64 ", half message %" PRIu64,
                      broker->group->name.text, sim_process_current()->host->name, broken,
                      machine_applied_index(broker->machine), position);
    }
}

void sim_invariants_on_applied(const struct broker *broker)
{
    bool full = machine_applied_index(broker->machine) % ENTRIES_PER_FULL_CHECK == 0;
    check_transactions(broker, full ? CHECK_ALL_OUTCOMES : CHECK_OUTCOMES_OF_LAST_ENTRY);
}

static void after_step(void *context)
{
    const struct group_host *host = context;
    const char *broken = life_cycle_invariants(host);
    if (broken == NULL && life_cycle_is_open(host)) {
        broken = proposer_invariants(&host->broker.proposer);
    }
    if (broken != NULL) {
        sim_violation("invariants", "%s of %s breaks \"%s\" with stopping=%d recovery=%d",
                      host->group->name.text, sim_process_current()->host->name, broken,
                      (int)host->stopping, (int)host->recovery);
    }
}

enum status __wrap_group_open(struct group_host *host)
{
    struct sim_loop *loop = sim_loop_of(&host->loop);
    loop->after_step = after_step;
    loop->step_context = host;
    enum status status = __real_group_open(host);
    if (status == STATUS_OK) {
        check_transactions(&host->broker, CHECK_ALL_OUTCOMES);
    }
    return status;
}
