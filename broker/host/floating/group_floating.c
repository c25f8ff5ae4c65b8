#include "broker/host/floating/group_floating.h"

#include "broker/core/channel/consumer_nudges.h"
#include "broker/host/floating/floating_facts.h"
#include "broker/host/group_internal.h"
#include "broker/host/rules/connection_copy.h"
#include "common/base/config.h"

enum { LINK_FAILURES_MAX = 3, SILENCE_REMEMBERED_MS = 10000 };

static bool takes_part(const struct group_host *host)
{
    return host->settings->floating.count > 0 && !host->group->metadata;
}

/* A follower forwards to the leader's client port, which can be out of reach while Raft works. */
static bool can_forward(struct group_host *host, uint64_t now)
{
    struct group_floating *floating = &host->floating;
    const struct broker *broker = &host->broker;
    if (floating->silent_connection != broker->proposer.silent_connection) {
        floating->silent_connection = broker->proposer.silent_connection;
        floating->silent_term = broker->state.term;
        floating->silent_until_ms = now + SILENCE_REMEMBERED_MS;
    }
    bool silent = floating->silent_connection != 0 && floating->silent_term == broker->state.term &&
                  now < floating->silent_until_ms;
    bool follows = broker->state.leader_id != 0 && broker->state.leader_id != broker->self->id;
    return !follows || (!silent && host->leader.failures < LINK_FAILURES_MAX);
}

/* `planned` are the addresses that this replica's clients are to leave. */
static void announce(struct group_host *host, uint32_t offer, floating_set planned)
{
    const struct floating_list *list = &host->settings->floating;
    struct broker *broker = &host->broker;
    uint32_t leaving = 0;
    if ((floating_list_match(list, broker->floating_address) & planned) != 0) {
        leaving = broker->floating_address;
    } else if ((floating_list_match(list, broker->floating_leaving) & planned) != 0) {
        leaving = broker->floating_leaving;
    }
    if (offer != broker->floating_address) {
        registrar_soon(host->registrar);
    }
    broker->floating_address = offer;
    broker->floating_leaving = leaving;
}

void group_floating_tick(struct group_host *host, bool ready, uint64_t grace_ms, uint64_t now)
{
    if (!takes_part(host)) {
        return;
    }
    const struct settings *settings = host->settings;
    struct broker *broker = &host->broker;
    struct floating_standing *standing = &host->monitor.feed->standing;
    if (can_forward(host, now) && ready) {
        standing->serves_until_ms = now + grace_ms;
    }
    standing->term = broker->state.term;
    standing->leads = broker_leads(broker);
    standing->drained =
        host->membership.drained ||
        topology_member_leaves(broker->topology, host->group->number, settings->node_id);

    const struct floating_duties duties =
        floating_duties(&host->signals->floating, settings->floating.count);
    uint32_t offer = now < standing->serves_until_ms && !standing->drained
                         ? floating_choose(settings, host->view, host->group, duties.offered)
                         : 0;
    announce(host, offer, duties.leaving | (standing->drained ? duties.offered : 0));
    if ((duties.offered & ~host->floating.held) != 0) {
        // Tickles go first: a Java client that meets the reset in a write can lose track of pulls.
        consumer_nudges_begin(broker, (uint64_t)(TICKLE_ROUNDS - 1) * TICKLE_PAUSE_MS);
    }
    floating_set lost = duties.yielded | (duties.gone & host->floating.held);
    if ((duties.closing | lost) != 0 || host->clients.paused) {
        group_clients_dismiss(host, duties.closing, lost);
        broker->tick_stepped = true;
    }
    host->floating.held = ~duties.gone;
}

enum holding_state group_floating_state(const struct group_host *host)
{
    int own = floating_list_index(&host->settings->floating, name_slice(&host->group->name));
    return takes_part(host) && own >= 0 ? host->signals->floating.states[own] : HOLDING_FREE;
}

void group_floating_describe(const struct group_host *host, struct json_writer *json)
{
    static const char *const keepalived[] = {[KEEPALIVED_ABSENT] = "absent",
                                             [KEEPALIVED_OUTDATED] = "outdated",
                                             [KEEPALIVED_RUNNING] = "running"};
    if (!takes_part(host)) {
        return;
    }
    const struct floating_list *list = &host->settings->floating;
    int own = floating_list_index(list, name_slice(&host->group->name));
    json_key(json, "floating");
    json_begin(json, '{');
    json_member_text(json, "address", slice_text(own >= 0 ? list->items[own].text : ""));
    json_member_text(json, "state", slice_text(holding_state_name(group_floating_state(host))));
    json_member_text(json, "keepalived",
                     slice_text(keepalived[host->signals->floating.keepalived]));
    json_member_int(json, "peerConnections", host->signals->floating.peer_connections);
    if (own >= 0) {
        json_member_int(json, "absentGroups",
                        floating_facts(host->settings, host->view, (size_t)own, 0).absent);
    } else {
        json_member_text(json, "setting",
                         slice_text(config_text(host->settings->config, "floatingAddresses")));
    }
    json_end(json, '}');
}
