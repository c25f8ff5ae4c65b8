#include "broker/core/broker.h"

#include "broker/core/access/access.h"
#include "broker/core/channel/consumer_notices.h"
#include "broker/core/cluster/controller.h"
#include "broker/core/cluster/record_sync.h"
#include "broker/core/consume/processors.h"
#include "broker/core/consume/untracked_readers.h"
#include "broker/core/dispatch.h"
#include "broker/core/history/history_service.h"
#include "broker/core/lite/lite_service.h"
#include "broker/core/manage/process_client.h"
#include "broker/core/manage/withdrawals.h"
#include "broker/core/metadata/queue_drains.h"
#include "broker/core/metadata/remains_requests.h"
#include "broker/core/metadata/route_changes.h"
#include "broker/core/metadata/setting_changes.h"
#include "broker/core/metadata/system_topics.h"
#include "broker/core/mirror/mirror_service.h"
#include "broker/core/produce/recaller.h"
#include "broker/core/quota/quotas.h"
#include "broker/core/read/block_fetch.h"
#include "broker/core/read/pack_cache.h"
#include "broker/core/replication/record_link.h"
#include "broker/core/replication/relay.h"
#include "broker/core/stats/meters.h"
#include "broker/core/txn/publication.h"
#include "broker/core/txn/reviewer.h"
#include "broker/core/txn/twin_holders.h"
#include "common/remoting/codes.h"
#include "common/remoting/extension.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    EXPIRE_PERIOD_MS = 10000, /* As ClientHousekeepingService. */
    CLOCK_TICK_PERIOD_MS = 30000,
    /* Those of forwarded batches and of relayed requests are other numbers. */
    HELLO_OPAQUE = 0,
};

static void on_result(void *context, uint32_t ordinal, const struct operation *operation,
                      const struct operation_result *result);
static void on_queue_grown(void *context, const struct queue *queue, int64_t first);
static void count_grown(struct broker *broker);
static void on_topic_changed(void *context, const struct topic *topic, bool deleted);

void broker_init(struct broker *broker, const struct settings *settings,
                 const struct group_settings *group, const struct broker_ports *ports,
                 const struct log *log, struct random random)
{
    *broker = (struct broker){
        .settings = settings,
        .live = {.node = settings},
        .group = group,
        .self = group_settings_member(group, settings->node_id),
        .hosted_count = 1,
        .ports = ports,
        .log = log,
        .random = random,
        .started_ms = clock_wall_ms(ports->clock),
        .expired_ms = clock_monotonic_ms(ports->clock),
    };
    ASSERT(broker->self != NULL);
    channels_init(&broker->channels, &ports->transport);
    consumer_notices_init(&broker->consumer_notices);
    proposer_init(&broker->proposer, broker);
    cold_reads_init(&broker->cold_reads, broker);
    store_reads_init(&broker->store_reads);
    key_searches_init(&broker->key_searches, broker);
    broker->pack_cache = pack_cache_new(broker);
    broker->history = history_service_new(broker);
    pulls_init(&broker->pulls, broker);
    pops_init(&broker->pops, broker);
    broker->lite = lite_service_new();
    broker->mirror = mirror_service_new();
    client_calls_init(&broker->client_calls, broker);
    checker_init(&broker->checker, broker);
    claimer_init(&broker->claimer);
    broker->reviewer = reviewer_new(broker);
    broker->twin_holders = twin_holders_new(broker);
    broker->publication = publication_new(broker);
    broker->record_sync = record_sync_new(broker);
    catch_up_init(&broker->catch_up);
    broker->controller = controller_new(broker);
    broker->group_state = GROUP_ACTIVE;
    commit_searches_init(&broker->commit_searches);
    settle_waits_init(&broker->settle_waits);
    route_waits_init(&broker->route_waits);
    route_replies_init(&broker->route_replies);
    broker->route_changes = mem_zalloc(sizeof *broker->route_changes);
    broker->queue_drains = queue_drains_new();
    broker->withdrawals = withdrawals_new();
    broker->remains_requests = remains_requests_new();
    scheduler_init(&broker->scheduler, broker);
    broker->recaller = recaller_new();
    balancer_init(&broker->balancer, broker);
    retention_init(&broker->retention, broker);
    log_clock_init(&broker->log_clock, ports->clock);
    broker->relay = relay_new(broker);
    broker->access = access_new(settings);
    broker->quotas = quotas_new();
}

void broker_close(struct broker *broker)
{
    broker->stopping = true;
    catch_up_turn(broker);
    quotas_stop(broker);
    checker_close(&broker->checker);
    client_calls_close(&broker->client_calls);
    store_reads_expire(broker);
    key_searches_close(&broker->key_searches);
    commit_searches_close(broker);
    cold_reads_close(&broker->cold_reads);
    relay_free(broker->relay);
    broker->relay = NULL;
    pulls_close(&broker->pulls);
    proposer_close(&broker->proposer);
    pops_close(&broker->pops); // Those under way have ended with their operations.
    history_service_free(broker->history);
    broker->history = NULL;
    pack_cache_free(broker->pack_cache);
    broker->pack_cache = NULL;
    lite_service_free(broker);
    mirror_service_free(broker->mirror);
    broker->mirror = NULL;
    settle_waits_close(broker);
    reviewer_free(broker->reviewer);
    broker->reviewer = NULL;
    remains_requests_free(broker);
    recaller_free(broker);
    buf_close(&broker->receipts.held);
    twin_holders_free(broker->twin_holders);
    broker->twin_holders = NULL;
    publication_free(broker->publication);
    broker->publication = NULL;
    record_sync_free(broker->record_sync);
    broker->record_sync = NULL;
    controller_free(broker->controller);
    broker->controller = NULL;
    channels_close(&broker->channels);
    quotas_free(broker->quotas);
    broker->quotas = NULL;
    stale_offsets_close(&broker->stale_offsets);
    rates_close(&broker->rates);
    traffic_close(&broker->traffic);
    route_waits_close(&broker->route_waits);
    route_replies_close(&broker->route_replies);
    topic_changes_close(&broker->topic_changes);
    queue_drains_free(broker->queue_drains);
    withdrawals_free(broker->withdrawals);
    broker->queue_drains = NULL;
    free(broker->route_changes);
    broker->route_changes = NULL;
    send_scratch_close(&broker->send_scratch);
    access_free(broker->access);
    broker->access = NULL;
}

struct machine_events broker_machine_events(struct broker *broker)
{
    return (struct machine_events){
        .context = broker,
        .on_result = on_result,
        .on_queue_grown = on_queue_grown,
        .on_topic_changed = on_topic_changed,
        .on_lite_lost = lite_on_lost,
        .pack_entries = block_fetch_entries,
    };
}

/* --- From the network --------------------------------------------------------------------- */

struct channel *broker_channel_open(struct broker *broker, void *transport, struct host host)
{
    return channels_open(&broker->channels, transport, host);
}

void broker_channel_close(struct broker *broker, struct channel *channel)
{
    bool relayed = channel->relayed;
    uint64_t id = channel->id;
    channel->transport = NULL;
    quota_on_channel_closed(channel);
    client_calls_drop(&broker->client_calls, channel);
    pulls_drop_channel(&broker->pulls, channel);
    pops_drop_channel(&broker->pops, channel);
    LIST_FOREACH(at, &channel->remotes)
    {
        struct channel *remote = CONTAINER_OF(at, struct channel, behind);
        pulls_drop_channel(&broker->pulls, remote);
        pops_drop_channel(&broker->pops, remote);
    }
    channels_drop(&broker->channels, channel, consumer_notices_members, broker);
    if (relayed && broker->relay != NULL) {
        relay_channel_closed(broker->relay, id);
    }
}

void broker_on_command(struct broker *broker, struct channel *channel,
                       const struct command *command)
{
    if (command_is_response(command)) {
        client_calls_on_answer(&broker->client_calls, channel, command);
        return;
    }
    dispatch_request(broker, channel, command);
}

bool broker_on_leader_command(struct broker *broker, uint64_t connection,
                              const struct command *command)
{
    if (!command_is_response(command)) {
        relay_on_request(broker->relay, connection, command);
    } else if (command->opaque == HELLO_OPAQUE) {
        return command->code == 0;
    } else if (command->opaque == SPARE_OPAQUE) {
        spare_on_answer(broker, connection, command);
    } else if (!proposer_on_answer(&broker->proposer, command)) {
        relay_on_answer(broker->relay, command);
    }
    return true;
}

uint64_t broker_on_leader_connected(struct broker *broker)
{
    char id[24];
    struct command hello;
    struct buf *out = broker->ports->leader_out(broker->ports->context);
    broker->leader_connection++;
    if (out == NULL) {
        return broker->leader_connection;
    }
    snprintf(id, sizeof id, "%" PRIu64, broker->self->id);
    command_init_request(&hello, REQUEST_RAFTMQ_FORWARD_HELLO, HELLO_OPAQUE);
    command_add(&hello, "cluster", name_slice(&broker->settings->cluster));
    command_add(&hello, "group", name_slice(&broker->group->name));
    command_add(&hello, "memberId", slice_text(id));
    command_encode(&hello, out);
    broker->ports->leader_flush(broker->ports->context);
    client_announce_all(broker); // So that checks and notices reach those who are connected here.
    relay_on_leader_connected(broker->relay);
    proposer_on_leader_changed(&broker->proposer);
    proposer_turn(&broker->proposer);
    return broker->leader_connection;
}

void broker_on_leader_lost(struct broker *broker, uint64_t connection, enum status why)
{
    proposer_on_leader_lost(&broker->proposer, connection, why);
    relay_on_leader_lost(broker->relay, connection, why);
}

bool broker_wants_new_link(const struct broker *broker)
{
    return relay_missed_leaving(broker->relay) ||
           (broker->leader_connection != 0 &&
            broker->proposer.silent_connection == broker->leader_connection);
}

bool broker_awaits_leader(const struct broker *broker, uint64_t connection)
{
    return proposer_awaits_leader(&broker->proposer, connection) ||
           relay_awaits_leader(broker->relay, connection);
}

/* --- From the replica --------------------------------------------------------------------- */

void broker_apply(struct broker *broker, const struct replica_entry *entry, void *proposal)
{
    struct batch *batch = proposal;
    uint64_t stored = record_stored_count(broker);
    broker->applying = batch;
    machine_apply(broker->machine, entry->index, entry->position, entry->payload);
    count_grown(broker);
    timekeeper_on_applied(broker);
    broker->applying = NULL;
    if (batch != NULL) {
        traffic_note_puts(&broker->traffic, record_stored_count(broker) - stored, batch->opened_ms,
                          clock_monotonic_ms(broker->ports->clock));
        proposer_applied(&broker->proposer, batch);
    }
}

void broker_drop(struct broker *broker, void *proposal, enum status why)
{
    proposer_dropped(&broker->proposer, proposal, why);
}

void broker_on_state(struct broker *broker, const struct replica_state *state)
{
    bool led = broker_leads(broker);
    if (broker->state.leader_id != state->leader_id || broker->state.term != state->term) {
        proposer_on_leader_changed(&broker->proposer);
    }
    broker->state = *state;
    catch_up_on_state(broker);
    if (broker_leads(broker) == led) {
        return;
    }
    log_info(broker->log, led ? "no longer leader" : "leader, serving",
             "term=%" PRIu64 " leader=%" PRIu64, state->term, state->leader_id);
    broker->ports->register_soon(broker->ports->context);
    lite_on_role(broker);
    broker->record_current = false;
    if (!led) {
        broker->led_since_ms = clock_monotonic_ms(broker->ports->clock);
        timekeeper_on_leading(broker);
        catch_up_on_leading(broker);
        queue_locks_extend(broker);
        system_topics_propose(broker);
        queue_drains_on_leading(broker);
        withdrawals_on_leading(broker);
        relay_on_leading(broker->relay);
        proposer_turn(&broker->proposer);
    } else {
        pops_on_deposed(&broker->pops);
        quotas_on_deposed(broker);
    }
}

static void on_result(void *context, uint32_t ordinal, const struct operation *operation,
                      const struct operation_result *result)
{
    struct broker *broker = context;
    if (operation->type == OPERATION_ACK) {
        pops_on_ack(&broker->pops, operation->ack.topic);
    }
    setting_changes_on_result(broker, operation);
    catch_up_on_result(broker, operation);
    quotas_on_result(broker, operation);
    lite_on_result(broker, operation);
    if (broker->applying != NULL && broker->traffic.meters != NULL) {
        meters_count_stored(broker->traffic.meters, operation, result);
    }
    if (broker->applying != NULL) {
        proposer_result(&broker->proposer, broker->applying, ordinal, operation, result);
    }
}

/* Where messages of an entry go to many queues, those of a topic are counted together. */
static void count_grown(struct broker *broker)
{
    const struct topic_growth *grown = &broker->grown;
    if (grown->topic == NULL) {
        return;
    }
    struct slice topic = name_slice(&grown->topic->name);
    if (broker_leads(broker) && grown->messages > 0) {
        rates_add(&broker->rates, RATE_TOPIC_PUT_NUMS, topic, grown->messages);
        rates_add(&broker->rates, RATE_TOPIC_PUT_SIZE, topic, grown->bytes);
        rates_add(&broker->rates, RATE_BROKER_PUT_NUMS, name_slice(&broker->settings->cluster),
                  grown->messages);
    }
    pops_on_topic_grown(&broker->pops, topic);
    broker->grown = (struct topic_growth){0};
}

static void on_queue_grown(void *context, const struct queue *queue, int64_t first)
{
    struct broker *broker = context;
    if (broker->grown.topic != queue->topic) {
        count_grown(broker);
        broker->grown.topic = queue->topic;
    }
    broker->grown.messages += (uint64_t)(queue->offset_next - first);
    broker->grown.bytes += queue->grown_size;
    pulls_on_queue_grown(&broker->pulls, queue);
}

static void on_topic_changed(void *context, const struct topic *topic, bool deleted)
{
    struct broker *broker = context;
    stale_offsets_on_topic_changed(broker, topic, deleted);
    if (deleted) {
        pulls_on_topic_deleted(&broker->pulls, topic);
    }
    count_grown(broker); // It may be about to go.
    queue_drains_on_topic_changed(broker, topic, deleted);
    withdrawals_on_topic_changed(broker, topic);
    route_changes_note(broker, &topic->name, ROUTE_CHANGE_LOGGED);
}

/* --- Time --------------------------------------------------------------------------------- */

void broker_turn_end(struct broker *broker)
{
    deletions_turn(broker);
    catch_up_turn(broker);
    quotas_turn(broker);
    cold_reads_turn(&broker->cold_reads);
    reviewer_turn(broker->reviewer);
    claimer_turn(broker);
    settle_waits_turn(broker);
    key_searches_turn(&broker->key_searches);
    recaller_turn(broker);
    pulls_turn(&broker->pulls);
    pops_turn(&broker->pops);
    lite_turn(broker);
    mirror_turn(broker);
    history_turn(broker);
    access_evict_revoked(broker);
    client_announce(broker);
    route_waits_turn(broker);
    route_replies_turn(broker);
    remains_requests_turn(broker);
    consumer_notices_turn(broker);
    publication_turn(broker->publication);
    record_sync_turn(broker->record_sync);
    relay_turn(broker->relay);
    proposer_turn(&broker->proposer);
}

/* The machine's clock must go on when nothing else happens, or old outcomes are never forgotten. */
static void propose_clock(struct broker *broker)
{
    struct buf *entry;
    struct machine_counters counters;
    machine_counters(broker->machine, &counters);
    bool worth_it = counters.commits + counters.rollbacks > 0;
    if (worth_it && proposer_begin(&broker->proposer, 64, &entry) == STATUS_OK) {
        entry_put_tick(entry);
        proposer_add(&broker->proposer, &(struct waiter){0});
    }
}

static void count_day(struct broker *broker)
{
    struct machine_counters counters;
    machine_counters(broker->machine, &counters);
    day_totals_tick(&broker->day_totals, clock_wall_ms(broker->ports->clock), counters.messages,
                    broker->counters.messages_out);
}

void broker_tick(struct broker *broker)
{
    uint64_t now = clock_monotonic_ms(broker->ports->clock);
    broker->tick_stepped = false;
    setting_changes_follow(broker);
    if (timekeeper_tick(broker) && broker_leads(broker)) {
        queue_locks_extend(broker); // Their holders have had no time to renew them.
    }
    cold_reads_tick(&broker->cold_reads, now);
    store_reads_expire(broker);
    pulls_tick(&broker->pulls, now);
    pops_tick(&broker->pops, now);
    lite_tick(broker);
    proposer_tick(&broker->proposer);
    relay_tick(broker->relay);
    client_calls_tick(&broker->client_calls, now);
    rates_tick(&broker->rates, now);
    // A message that became visible now would outlive a deletion that the group has missed.
    bool waits = broker->catch_up.behind && broker_leads(broker);
    if (!waits) {
        checker_tick(&broker->checker);
    }
    reviewer_tick(broker->reviewer);
    twin_holders_tick(broker->twin_holders);
    record_sync_tick(broker->record_sync);
    publication_tick(broker->publication);
    controller_tick(broker->controller);
    commit_searches_tick(broker);
    if (!waits) {
        scheduler_tick(&broker->scheduler);
    }
    receipts_tick(broker);
    recaller_tick(broker);
    pop_sweeper_tick(broker);
    queue_drains_tick(broker);
    withdrawals_tick(broker);
    untracked_readers_tick(broker);
    quotas_tick(broker);
    balancer_tick(&broker->balancer);
    retention_tick(&broker->retention);
    history_tick(broker);
    pack_cache_tick(broker->pack_cache);
    count_day(broker);
    if (now - broker->expired_ms >= EXPIRE_PERIOD_MS) {
        broker->expired_ms = now;
        uint64_t expiry = broker->settings->channel_expiry_ms;
        channels_expire(&broker->channels, now > expiry ? now - expiry : 0,
                        consumer_notices_members, broker);
    }
    if (broker_leads(broker) && now - broker->ticked_ms >= CLOCK_TICK_PERIOD_MS) {
        broker->ticked_ms = now;
        propose_clock(broker);
    }
    broker_turn_end(broker);
}

bool broker_leader_host(const struct broker *broker, struct host *host)
{
    // What the leader says of itself goes before what we are configured with.
    const struct member_ports *members = &broker->ports->members;
    if (members->client_host(members->context, broker->state.leader_id, host)) {
        return true;
    }
    const struct member_settings *leader =
        group_settings_member(broker->group, broker->state.leader_id);
    if (leader == NULL) {
        return false;
    }
    *host = leader->client_host;
    return true;
}

bool broker_knows_member(const struct broker *broker, uint64_t id)
{
    const struct member_ports *members = &broker->ports->members;
    struct host host;
    return group_settings_member(broker->group, id) != NULL ||
           members->client_host(members->context, id, &host);
}

enum status broker_accepts_writes(const struct broker *broker)
{
    if (broker->stopping) {
        return STATUS_SHUTTING_DOWN;
    }
    // A follower passes them on: only the leader can know whether nobody has room.
    return broker->disk_full && broker_leads(broker) ? STATUS_DISK_FULL : STATUS_OK;
}
