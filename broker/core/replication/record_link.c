#include "broker/core/replication/record_link.h"

#include "broker/core/broker.h"
#include "broker/core/channel/command_copy.h"
#include "common/remoting/response_status.h"

#include <stdlib.h>

struct call {
    struct broker *broker;
    struct command *request;
    record_cb *done;
    void *context;
    unsigned node;     /* The id of the node that is being asked. */
    unsigned attempts; /* The number of attempts that are left. */
};

static void attempt(struct call *call);

static const struct node_set *metadata_nodes(const struct broker *broker)
{
    static const struct node_set none;
    return broker->topology == NULL ? &none : &broker->topology->groups[0].replicas;
}

static void finish(struct call *call, const struct command *response)
{
    call->done(call->context, response);
    free(call->request);
    free(call);
}

static void on_response(void *context, const struct command *response)
{
    struct call *call = context;
    struct broker *broker = call->broker;
    enum status status = response == NULL ? STATUS_CONNECT_FAILED : response_status(response);
    if (status != STATUS_CONNECT_FAILED && status != STATUS_NO_LEADER &&
        status != STATUS_NOT_LEADER && status != STATUS_SHUTTING_DOWN) {
        finish(call, response);
        return;
    }
    if (broker->record_node == call->node) {
        broker->record_node = node_set_next(metadata_nodes(broker), call->node);
    }
    attempt(call);
}

static void attempt(struct call *call)
{
    struct broker *broker = call->broker;
    const struct node_set *nodes = metadata_nodes(broker);
    if (!node_set_has(nodes, broker->record_node)) {
        broker->record_node = node_set_next(nodes, 0);
    }
    call->node = broker->record_node;
    if (call->attempts-- == 0 || call->node == 0 || broker->stopping) {
        finish(call, NULL);
        return;
    }
    struct host host = topology_address(broker->topology, METADATA_NUMBER,
                                        broker->topology->nodes[call->node].client_host);
    if (host.port == 0) {
        on_response(call, NULL);
    } else {
        broker->ports->ask_peer(broker->ports->context, host, call->request, on_response, call);
    }
}

void record_ask(struct broker *broker, const struct command *request, record_cb *done,
                void *context)
{
    struct call *call = mem_alloc(sizeof *call);
    *call = (struct call){
        broker, command_copy(request), done, context, 0, node_set_count(metadata_nodes(broker))};
    attempt(call);
}

const struct topology_group *record_own_group(const struct broker *broker)
{
    return broker->topology == NULL
               ? NULL
               : topology_group_named(broker->topology, name_slice(&broker->group->name));
}

uint64_t record_stored_count(const struct broker *broker)
{
    struct machine_counters counters;
    machine_counters(broker->machine, &counters);
    return counters.messages + counters.halves + counters.delayed;
}

bool record_lists_group(const struct broker *broker)
{
    const struct topology_group *group = record_own_group(broker);
    if (mirror_standing(broker->machine).fence == FENCE_REPLACED) {
        return false;
    }
    if (broker->group->metadata || broker->topology == NULL) {
        return !broker->group->metadata;
    }
    // A broker group that the cluster record has not activated yet registers only if it already has
    // messages.
    bool is_new = group == NULL || group->state == GROUP_STARTING;
    return is_new ? record_stored_count(broker) > 0 : group_state_is_listed(group->state);
}
