#include "tests/sim/cluster/sim_absence.h"

#include "common/remoting/codes.h"
#include "tests/sim/cluster/sim_nodes.h"
#include "tests/sim/cluster/sim_sparing.h"

#include <inttypes.h>
#include <stdio.h>

void sim_absence_draw(struct sim_plan *plan, uint64_t chaos_ms)
{
    const uint64_t limit = sim_draw(SIM_FAULT, 4);
    plan->unfinished = true;
    plan->body_max = MESSAGE_BODY_MAX;
    plan->groups = plan->groups > 2 ? 2 : plan->groups;
    plan->think_us = 25 * SIM_MS * plan->threads; // A segment fills in a few seconds.
    plan->retention_ms = limit < 2 ? sim_between(SIM_FAULT, 500, 3000) : 0;
    plan->log_size_max = limit == 2 ? UINT64_C(2) * SEGMENT_SIZE : 0;
    plan->crowded = limit == 3;
    plan->chaos_us = (chaos_ms > 0 ? chaos_ms : sim_between(SIM_FAULT, 12000, 18000)) * SIM_MS;
    plan->fault_every_us = sim_between(SIM_FAULT, 1000, 3000) * SIM_MS;
    plan->weights[SIM_FAULT_KILL_LEADER] += 10;
    plan->leave_us = plan->chaos_us / 100 * sim_between(SIM_FAULT, 20, 40);
    plan->return_us = plan->chaos_us / 100 * sim_between(SIM_FAULT, 80, 130);
    plan->forgets = sim_one_in(SIM_FAULT, 2);
    if (sim_one_in(SIM_FAULT, 2)) {
        plan->check_max = (uint32_t)sim_between(SIM_FAULT, 1, 2);
    }
    if (!sim_one_in(SIM_FAULT, 5)) {
        sim_sparing_draw(plan);
    }
}

bool sim_absence_lasts(const struct sim_plan *plan)
{
    return sim_now_us() >= plan->leave_us && sim_now_us() < plan->return_us;
}

bool sim_absence_fails(const struct raftmq_received *message)
{
    uint64_t id = 0;
    enum ledger_kind kind = ledger_tag_read(slice_of(message->body, message->body_size), &id);
    return !sim_hushed() && id % 8 == 0 && (kind != LEDGER_BANK || message->reconsume_times == 0);
}

void sim_absence_forget(struct sim_client *client)
{
    char address[32];
    char queue[24];
    struct raftmq_response *response;
    struct raftmq_error error;
    if (!client->plan->forgets || !sim_one_in(SIM_LOAD, 30)) {
        return;
    }
    const char *broker = sim_group_name((size_t)sim_draw(SIM_LOAD, client->plan->groups));
    sim_client_some_replica(client, broker, address, sizeof address);
    (void)snprintf(queue, sizeof queue, "%" PRIu64, sim_draw(SIM_LOAD, client->plan->queues));
    const struct raftmq_property fields[] = {{"consumerGroup", "FORGOTTEN"},
                                             {"topic", "plain"},
                                             {"queueId", queue},
                                             {"commitOffset", "0"}};
    if (raftmq_invoke(client->raftmq, address, REQUEST_UPDATE_CONSUMER_OFFSET, fields,
                      sizeof fields / sizeof fields[0], NULL, 0, 0, &response,
                      &error) == RAFTMQ_OK) {
        raftmq_response_free(response);
    }
}
