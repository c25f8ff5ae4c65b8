#include "broker/core/dispatch.h"

#include "broker/core/access/access.h"
#include "broker/core/access/processors.h"
#include "broker/core/broker.h"
#include "broker/core/channel/command_copy.h"
#include "broker/core/channel/request_bounds.h"
#include "broker/core/cluster/peer_news.h"
#include "broker/core/cluster/processors.h"
#include "broker/core/cluster/user_inquiry.h"
#include "broker/core/config/permission.h"
#include "broker/core/consume/processors.h"
#include "broker/core/history/history_service.h"
#include "broker/core/lite/lite_service.h"
#include "broker/core/long_lists.h"
#include "broker/core/manage/processors.h"
#include "broker/core/metadata/processors.h"
#include "broker/core/metadata/remains_requests.h"
#include "broker/core/mirror/mirror_service.h"
#include "broker/core/produce/processors.h"
#include "broker/core/produce/recaller.h"
#include "broker/core/quota/quotas.h"
#include "broker/core/read/processors.h"
#include "broker/core/replication/relay.h"
#include "broker/core/stats/processors.h"
#include "broker/core/txn/processors.h"
#include "broker/core/txn/publication.h"
#include "broker/machine/users.h"
#include "common/remoting/body.h"
#include "common/remoting/codes.h"
#include "common/remoting/extension.h"
#include "common/remoting/signature.h"

#include <inttypes.h>
#include <stdlib.h>

/* Its rule does the work. */
static enum status process_authorize(struct broker *broker, struct request *request)
{
    (void)broker;
    request_add_text(request, "user", name_slice(&request->channel->principal.user));
    return STATUS_OK;
}

/* Ascending by code. */
static const struct processor processors[] = {
    {REQUEST_SEND_MESSAGE, PLACE_HERE, ACL_PUB, ON_SEND, process_send},
    {REQUEST_PULL_MESSAGE, PLACE_HERE, ACL_SUB, ON_TOPIC_GROUP, process_pull},
    {REQUEST_QUERY_MESSAGE, PLACE_HERE, ACL_READ, ON_TOPIC, process_query_message},
    {REQUEST_QUERY_CONSUMER_OFFSET, PLACE_LEADER, ACL_READ, ON_TOPIC_GROUP, process_query_offset},
    {REQUEST_UPDATE_CONSUMER_OFFSET, PLACE_HERE, ACL_SUB | ACL_UPDATE, ON_TOPIC_GROUP,
     process_update_offset},
    {REQUEST_UPDATE_AND_CREATE_TOPIC, PLACE_LEADER, ACL_CREATE, ON_TOPIC, process_put_topic},
    {REQUEST_UPDATE_AND_CREATE_TOPIC_LIST, PLACE_LEADER, ACL_CREATE, ON_TOPIC_LIST,
     process_put_topics},
    {REQUEST_GET_ALL_TOPIC_CONFIG, PLACE_HERE, ACL_GET | ACL_LIST, ON_CLUSTER, process_all_topics},
    {REQUEST_UPDATE_BROKER_CONFIG, PLACE_LEADER, ACL_UPDATE, ON_CLUSTER, process_update_config},
    {REQUEST_GET_BROKER_CONFIG, PLACE_HERE, ACL_GET, ON_CLUSTER, process_broker_config},
    {REQUEST_GET_BROKER_RUNTIME_INFO, PLACE_HERE, ACL_GET, ON_CLUSTER, process_runtime_info},
    {REQUEST_SEARCH_OFFSET_BY_TIMESTAMP, PLACE_LEADER, ACL_READ, ON_TOPIC, process_search_offset},
    {REQUEST_GET_MAX_OFFSET, PLACE_LEADER, ACL_READ, ON_TOPIC, process_max_offset},
    {REQUEST_GET_MIN_OFFSET, PLACE_LEADER, ACL_READ, ON_TOPIC, process_min_offset},
    {REQUEST_GET_EARLIEST_MSG_STORETIME, PLACE_LEADER, ACL_READ, ON_TOPIC, process_earliest_time},
    {REQUEST_VIEW_MESSAGE_BY_ID, PLACE_HERE, ACL_READ, ON_STORED, process_view_message},
    {REQUEST_HEART_BEAT, PLACE_BOTH, ACL_SUB, ON_HEARTBEAT, process_heartbeat},
    {REQUEST_UNREGISTER_CLIENT, PLACE_BOTH, ACL_SUB, ON_UNREGISTER, process_unregister},
    {REQUEST_CONSUMER_SEND_MSG_BACK, PLACE_LEADER, ACL_SUB, ON_GROUP_FIELD, process_send_back},
    {REQUEST_END_TRANSACTION, PLACE_HERE, ACL_PUB, ON_STORED, process_end_transaction},
    {REQUEST_GET_CONSUMER_LIST_BY_GROUP, PLACE_LEADER, ACL_READ, ON_GROUP, process_consumer_list},
    {REQUEST_LOCK_BATCH_MQ, PLACE_LEADER, ACL_SUB, ON_LOCKS, process_lock_queues},
    {REQUEST_UNLOCK_BATCH_MQ, PLACE_LEADER, ACL_SUB, ON_LOCKS, process_unlock_queues},
    {REQUEST_GET_ALL_CONSUMER_OFFSET, PLACE_LEADER, ACL_GET, ON_CLUSTER, process_all_offsets},
    {REQUEST_GET_ALL_DELAY_OFFSET, PLACE_LEADER, ACL_GET, ON_CLUSTER, process_delay_offsets},
    {REQUEST_CHECK_CLIENT_CONFIG, PLACE_HERE, ACL_SUB, ON_CLIENT_CHECK,
     process_check_client_config},
    {REQUEST_UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, PLACE_HERE, ACL_CREATE, ON_GROUP_CONFIG,
     process_put_group},
    {REQUEST_GET_ALL_SUBSCRIPTIONGROUP_CONFIG, PLACE_HERE, ACL_GET | ACL_LIST, ON_CLUSTER,
     process_all_groups},
    {REQUEST_GET_TOPIC_STATS_INFO, PLACE_LEADER, ACL_GET, ON_TOPIC, process_topic_stats},
    {REQUEST_GET_CONSUMER_CONNECTION_LIST, PLACE_LEADER, ACL_GET, ON_GROUP,
     process_consumer_connections},
    {REQUEST_GET_PRODUCER_CONNECTION_LIST, PLACE_LEADER, ACL_GET, ON_CLUSTER,
     process_producer_connections},
    {REQUEST_DELETE_SUBSCRIPTIONGROUP, PLACE_HERE, ACL_DELETE, ON_GROUP_NAME, process_delete_group},
    {REQUEST_GET_CONSUME_STATS, PLACE_LEADER, ACL_GET, ON_CONSUME_STATS, process_consume_stats},
    {REQUEST_DELETE_TOPIC_IN_BROKER, PLACE_LEADER, ACL_DELETE, ON_TOPIC, process_delete_topic},
    {REQUEST_INVOKE_BROKER_TO_RESET_OFFSET, PLACE_LEADER, ACL_UPDATE, ON_RESET,
     process_reset_offset},
    {REQUEST_UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST, PLACE_HERE, ACL_CREATE, ON_GROUP_LIST,
     process_put_groups},
    {REQUEST_QUERY_TOPIC_CONSUME_BY_WHO, PLACE_LEADER, ACL_GET, ON_TOPIC, process_topic_consumers},
    {REQUEST_GET_SYSTEM_TOPIC_LIST_FROM_BROKER, PLACE_HERE, ACL_GET | ACL_LIST, ON_CLUSTER,
     process_system_topics},
    {REQUEST_CLEAN_EXPIRED_CONSUMEQUEUE, PLACE_HERE, ACL_UPDATE, ON_CLUSTER, process_housekeeping},
    {REQUEST_GET_CONSUMER_RUNNING_INFO, PLACE_LEADER, ACL_GET, ON_GROUP, process_running_info},
    {REQUEST_CONSUME_MESSAGE_DIRECTLY, PLACE_LEADER, ACL_SUB, ON_GROUP, process_consume_directly},
    {REQUEST_SEND_MESSAGE_V2, PLACE_HERE, ACL_PUB, ON_SEND, process_send},
    {REQUEST_CLONE_GROUP_OFFSET, PLACE_LEADER, ACL_UPDATE, ON_CLONE, process_clone_offsets},
    {REQUEST_VIEW_BROKER_STATS_DATA, PLACE_LEADER, ACL_GET, ON_CLUSTER, process_view_rates},
    {REQUEST_CLEAN_UNUSED_TOPIC, PLACE_HERE, ACL_UPDATE, ON_CLUSTER, process_housekeeping},
    {REQUEST_GET_BROKER_CONSUME_STATS, PLACE_LEADER, ACL_GET, ON_CLUSTER,
     process_all_consume_stats},
    {REQUEST_SEND_BATCH_MESSAGE, PLACE_HERE, ACL_PUB, ON_SEND, process_send},
    {REQUEST_QUERY_CONSUME_QUEUE, PLACE_LEADER, ACL_GET, ON_TOPIC, process_query_queue},
    {REQUEST_SEND_REPLY_MESSAGE, PLACE_LEADER, ACL_PUB, ON_SEND, process_send_reply},
    {REQUEST_SEND_REPLY_MESSAGE_V2, PLACE_LEADER, ACL_PUB, ON_SEND, process_send_reply},
    {REQUEST_GET_ALL_PRODUCER_INFO, PLACE_LEADER, ACL_GET, ON_CLUSTER, process_all_producers},
    {REQUEST_DELETE_EXPIRED_COMMITLOG, PLACE_HERE, ACL_UPDATE, ON_CLUSTER, process_housekeeping},
    {REQUEST_GET_TOPIC_CONFIG, PLACE_LEADER, ACL_PUB | ACL_READ, ON_TOPIC, process_get_topic},
    {REQUEST_GET_SUBSCRIPTIONGROUP_CONFIG, PLACE_HERE, ACL_READ, ON_GROUP_FIELD, process_get_group},
    {REQUEST_LITE_PULL_MESSAGE, PLACE_HERE, ACL_SUB, ON_TOPIC_GROUP, process_pull},
    {REQUEST_RECALL_MESSAGE, PLACE_LEADER, ACL_PUB, ON_TOPIC, process_recall},
    {REQUEST_QUERY_ASSIGNMENT, PLACE_LEADER, ACL_SUB, ON_ASSIGNMENT, process_query_assignment},
    {REQUEST_SET_MESSAGE_REQUEST_MODE, PLACE_HERE, ACL_UPDATE, ON_MODE, process_set_mode},
    {REQUEST_GET_ALL_MESSAGE_REQUEST_MODE, PLACE_HERE, ACL_GET | ACL_LIST, ON_CLUSTER,
     process_all_modes},
    {REQUEST_AUTH_CREATE_USER, PLACE_LEADER, ACL_UPDATE, ON_CLUSTER, process_change_user},
    {REQUEST_AUTH_UPDATE_USER, PLACE_LEADER, ACL_UPDATE, ON_CLUSTER, process_change_user},
    {REQUEST_AUTH_DELETE_USER, PLACE_LEADER, ACL_UPDATE, ON_CLUSTER, process_change_user},
    {REQUEST_AUTH_GET_USER, PLACE_LEADER, ACL_GET, ON_CLUSTER, process_read_users},
    {REQUEST_AUTH_LIST_USER, PLACE_LEADER, ACL_GET, ON_CLUSTER, process_read_users},
    {REQUEST_AUTH_CREATE_ACL, PLACE_LEADER, ACL_UPDATE, ON_CLUSTER, process_change_user},
    {REQUEST_AUTH_UPDATE_ACL, PLACE_LEADER, ACL_UPDATE, ON_CLUSTER, process_change_user},
    {REQUEST_AUTH_DELETE_ACL, PLACE_LEADER, ACL_UPDATE, ON_CLUSTER, process_change_user},
    {REQUEST_AUTH_GET_ACL, PLACE_LEADER, ACL_GET, ON_CLUSTER, process_read_users},
    {REQUEST_AUTH_LIST_ACL, PLACE_LEADER, ACL_GET, ON_CLUSTER, process_read_users},
    {REQUEST_RAFTMQ_STATUS, PLACE_HERE, ACL_GET, ON_CLUSTER, process_status},
    {REQUEST_RAFTMQ_TRANSFER, PLACE_LEADER, ACL_UPDATE, ON_CLUSTER, process_transfer},
    {REQUEST_RAFTMQ_MEMBER, PLACE_LEADER, ACL_UPDATE, ON_CLUSTER, process_member},
    {REQUEST_RAFTMQ_DRAIN, PLACE_HERE, ACL_UPDATE, ON_CLUSTER, process_drain},
    {REQUEST_RAFTMQ_RECOVER, PLACE_HERE, ACL_UPDATE, ON_CLUSTER, process_recover},
    {REQUEST_RAFTMQ_TXN_LIST, PLACE_LEADER, ACL_GET, ON_CLUSTER, process_txn_list},
    {REQUEST_RAFTMQ_TXN_SHOW, PLACE_LEADER, ACL_GET, ON_CLUSTER, process_txn_show},
    {REQUEST_RAFTMQ_TXN_SETTLE, PLACE_LEADER, ACL_UPDATE, ON_CLUSTER, process_txn_settle},
    {REQUEST_RAFTMQ_TXN_LIST_HERE, PLACE_HERE, ACL_GET, ON_CLUSTER, process_txn_list},
    {REQUEST_RAFTMQ_TXN_FORGET, PLACE_LEADER, ACL_UPDATE, ON_CLUSTER, process_txn_forget},
    {REQUEST_RAFTMQ_DIAGNOSE, PLACE_HERE, ACL_GET, ON_CLUSTER, process_diagnose},
    {REQUEST_RAFTMQ_REMAINS, PLACE_LEADER, ACL_GET, ON_CLUSTER, process_remains},
    {REQUEST_RAFTMQ_AUTHORIZE, PLACE_HERE, ACL_GET, ON_QUESTION, process_authorize},
    {REQUEST_RAFTMQ_PUT_USER, PLACE_LEADER, ACL_UPDATE, ON_CLUSTER, process_change_user},
    {REQUEST_RAFTMQ_FORWARD_HELLO, PLACE_HERE, ACL_ALL, ON_NODE, process_forward_hello},
    {REQUEST_RAFTMQ_CHANNEL_CLOSED, PLACE_HERE, ACL_ALL, ON_NODE, process_channel_closed},
    {REQUEST_RAFTMQ_PROPOSE, PLACE_HERE, ACL_ALL, ON_NODE, proposer_process_forwarded},
    {REQUEST_RAFTMQ_SPARE, PLACE_HERE, ACL_ALL, ON_NODE, process_spare},
    {REQUEST_RAFTMQ_GATEWAY_HELLO, PLACE_HERE, ACL_ALL, ON_NODE, process_gateway_hello},
    {REQUEST_RAFTMQ_CHANNEL_STALLED, PLACE_HERE, ACL_ALL, ON_NODE, process_channel_stalled},
    {REQUEST_RAFTMQ_TXN_CLAIM, PLACE_LEADER, ACL_ALL, ON_NODE, process_txn_claim},
    {REQUEST_RAFTMQ_TXN_CLOCK, PLACE_LEADER, ACL_ALL, ON_NODE, process_txn_clock},
    {REQUEST_RAFTMQ_TOPOLOGY, PLACE_HERE, ACL_GET, ON_CLUSTER, process_topology},
    {REQUEST_RAFTMQ_CLUSTER_STATUS, PLACE_HERE, ACL_GET, ON_CLUSTER, process_record},
    {REQUEST_RAFTMQ_CLUSTER_CHANGE, PLACE_HERE, ACL_UPDATE, ON_CLUSTER, process_record},
    {REQUEST_RAFTMQ_CLUSTER_SPREAD, PLACE_LEADER, ACL_UPDATE, ON_CLUSTER, process_record},
    {REQUEST_RAFTMQ_NODE_REPORT, PLACE_HERE, ACL_ALL, ON_NODE, process_record},
    {REQUEST_RAFTMQ_GROUP_SYNC, PLACE_HERE, ACL_ALL, ON_NODE, process_record},
    {REQUEST_RAFTMQ_TOPIC_HOLDERS, PLACE_HERE, ACL_ALL, ON_NODE, process_record},
    {REQUEST_RAFTMQ_HOLDER_NOTICE, PLACE_LEADER, ACL_ALL, ON_NODE, process_holder_notice},
    {REQUEST_RAFTMQ_SET_QUOTA, PLACE_LEADER, ACL_UPDATE, ON_CLUSTER, process_set_quota},
    {REQUEST_RAFTMQ_LIST_QUOTAS, PLACE_LEADER, ACL_GET, ON_CLUSTER, process_list_quotas},
    {REQUEST_RAFTMQ_LIST_DELAYED, PLACE_LEADER, ACL_GET, ON_TOPIC, process_list_delayed},
    {REQUEST_RAFTMQ_LITE_SYNC, PLACE_LEADER, ACL_SUB, ON_TOPIC_GROUP, process_lite_sync},
    {REQUEST_RAFTMQ_LITE_POP, PLACE_LEADER, ACL_SUB, ON_TOPIC_GROUP, process_lite_pop},
    {REQUEST_RAFTMQ_LITE_SETTLE, PLACE_HERE, ACL_SUB, ON_TOPIC_GROUP, process_lite_settle},
    {REQUEST_RAFTMQ_LITE_LIST, PLACE_LEADER, ACL_GET, ON_TOPIC, process_lite_list},
    {REQUEST_RAFTMQ_MIRROR_CONTROL, PLACE_LEADER, ACL_UPDATE, ON_CLUSTER, process_mirror_control},
    {REQUEST_RAFTMQ_MIRROR_STATUS, PLACE_HERE, ACL_GET, ON_CLUSTER, process_mirror_status},
    {REQUEST_RAFTMQ_MIRROR_SOURCE, PLACE_HERE, ACL_ALL, ON_NODE, process_mirror_source},
    {REQUEST_RAFTMQ_MIRROR_STEP, PLACE_HERE, ACL_UPDATE, ON_CLUSTER_RAW, process_mirror_step},
    {REQUEST_RAFTMQ_MIRROR_IMPORT, PLACE_HERE, ACL_UPDATE, ON_CLUSTER_RAW, process_mirror_import},
    {REQUEST_RAFTMQ_MIRROR_CARRY, PLACE_HERE, ACL_UPDATE, ON_CLUSTER_RAW, process_mirror_carry},
    {REQUEST_RAFTMQ_MIRROR_QUEUES, PLACE_LEADER, ACL_GET, ON_CLUSTER, process_mirror_queues},
    {REQUEST_RAFTMQ_MIRROR_CARRIED, PLACE_LEADER, ACL_GET, ON_CLUSTER, process_mirror_carried},
    {REQUEST_RAFTMQ_MIRROR_REPORT, PLACE_HERE, ACL_UPDATE, ON_CLUSTER, process_mirror_report},
    {REQUEST_RAFTMQ_MIRROR_FENCE, PLACE_LEADER, ACL_UPDATE, ON_CLUSTER, process_mirror_fence},
    {REQUEST_RAFTMQ_MIRROR_PENDING, PLACE_LEADER, ACL_GET, ON_CLUSTER_RAW, process_mirror_pending},
    {REQUEST_RAFTMQ_REFILL, PLACE_LEADER, ACL_UPDATE, ON_CLUSTER_RAW, process_refill},
    {REQUEST_RAFTMQ_PURGE_TOPIC, PLACE_LEADER, ACL_DELETE, ON_TOPIC, process_purge_topic},
    {REQUEST_RAFTMQ_TOPIC_USAGE, PLACE_LEADER, ACL_GET, ON_CLUSTER, process_topic_usage},
    {REQUEST_RAFTMQ_SUMMARY, PLACE_LEADER, ACL_GET | ACL_LIST, ON_CLUSTER, process_summary},
    {REQUEST_RAFTMQ_GROUP_DETAIL, PLACE_LEADER, ACL_GET, ON_GROUP, process_group_detail},
    {REQUEST_RAFTMQ_TOPIC_DETAIL, PLACE_LEADER, ACL_GET, ON_TOPIC, process_topic_detail},
    {REQUEST_RAFTMQ_TIMELINE, PLACE_HERE, ACL_GET, ON_CLUSTER, process_timeline},
    {REQUEST_RAFTMQ_REVOKE, PLACE_LEADER, ACL_ALL, ON_NODE, process_revoke},
    {REQUEST_RAFTMQ_NEWS, PLACE_HERE, ACL_ALL, ON_NODE, process_news},
    {REQUEST_RAFTMQ_CATCH_UP, PLACE_HERE, ACL_ALL, ON_NODE, process_catch_up},
    {REQUEST_POP_MESSAGE, PLACE_LEADER, ACL_SUB, ON_TOPIC_GROUP, process_pop},
    {REQUEST_ACK_MESSAGE, PLACE_HERE, ACL_SUB, ON_TOPIC_GROUP, process_ack},
    {REQUEST_PEEK_MESSAGE, PLACE_LEADER, ACL_SUB, ON_TOPIC_GROUP, process_peek},
    {REQUEST_CHANGE_MESSAGE_INVISIBLETIME, PLACE_HERE, ACL_SUB, ON_TOPIC_GROUP,
     process_change_invisible},
    {REQUEST_NOTIFICATION, PLACE_LEADER, ACL_SUB, ON_TOPIC_GROUP, process_notification},
    {REQUEST_POLLING_INFO, PLACE_LEADER, ACL_READ, ON_TOPIC_GROUP, process_polling_info},
    {REQUEST_BATCH_ACK_MESSAGE, PLACE_HERE, ACL_SUB, ON_BATCH_ACK, process_batch_ack},
};

const struct processor *dispatch_table(size_t *count)
{
    *count = sizeof processors / sizeof processors[0];
    return processors;
}

static int compare_code(const void *key, const void *row)
{
    int32_t code = *(const int32_t *)key;
    int32_t other = ((const struct processor *)row)->code;
    return (code > other) - (code < other);
}

static const struct processor *processor_find(int32_t code)
{
    return bsearch(&code, processors, sizeof processors / sizeof processors[0],
                   sizeof processors[0], compare_code);
}

/* A frame from a forwarding replica speaks for one of the clients behind it. */
static struct channel *speaker_of(struct broker *broker, struct channel *channel,
                                  const struct command *command)
{
    struct slice text;
    int64_t via_id = 0;
    struct host host = channel->host;
    if (channel->member_id == 0 || command->code == REQUEST_RAFTMQ_CHANNEL_CLOSED ||
        command_i64(command, FIELD_FORWARD_CHANNEL, true, &via_id) != STATUS_OK) {
        return channel;
    }
    if (command_find(command, FIELD_FORWARD_HOST, &text) &&
        host_parse_ipv4(text, &host) != STATUS_OK) {
        host = channel->host;
    }
    return channels_open_remote(&broker->channels, channel, (uint64_t)via_id, host);
}

/* Does it speak for a client without having said which replica it is? */
static bool speaks_unknown(const struct channel *channel, const struct command *command)
{
    struct slice text;
    return channel->member_id == 0 && (command_find(command, FIELD_FORWARD_CHANNEL, &text) ||
                                       command_find(command, FIELD_FORWARD_USER, &text));
}

/* What a heartbeat says the next one repeats; that a group was left is said once. */
static void copy_to_leader(struct broker *broker, const struct request *request)
{
    bool copied = broker->state.leader_id != 0 &&
                  relay_request(broker->relay, request, RELAY_COPY) == STATUS_PENDING;
    if (!copied && request->command->code == REQUEST_UNREGISTER_CLIENT &&
        request->channel->relayed) {
        relay_miss_leaving(broker->relay);
    }
}

static enum status process(struct broker *broker, const struct processor *processor,
                           struct request *request)
{
    bool follower = !broker_leads(broker) && request->channel->via == NULL;
    bool lmq = lmq_is_meant(broker, request->command);
    if ((processor->place == PLACE_LEADER || lmq) && !broker_leads(broker)) {
        // A relayed request is not relayed again: two replicas that name each other would play
        // ball.
        return follower ? relay_request(broker->relay, request, RELAY_REQUEST) : STATUS_NOT_LEADER;
    }
    if (processor->place == PLACE_BOTH && follower) {
        copy_to_leader(broker, request);
    }
    enum status status = lmq ? process_lmq(broker, request) : processor->process(broker, request);
    bool maybe_behind = status == STATUS_TOPIC_UNKNOWN || status == STATUS_QUEUE_INVALID ||
                        status == STATUS_GROUP_UNKNOWN;
    if (follower && maybe_behind) {
        // A replica that has just started, or lags, does not know everything yet: the leader does.
        request->remark[0] = '\0';
        return relay_request(broker->relay, request, RELAY_REQUEST);
    }
    return status;
}

/* Of a connection beyond maxConnections, by a request that has passed access control. */
static enum channel_place reserved_place(const struct broker *broker, const struct channel *channel,
                                         const struct processor *processor)
{
    if (channel->from_gateway || processor->code == REQUEST_RAFTMQ_GATEWAY_HELLO) {
        return CHANNEL_TURNED_AWAY;
    }
    if (channel->has_cluster_key || channel->member_id != 0 || processor->resource == ON_NODE) {
        return CHANNEL_OF_NODE;
    }
    // Without users, only the request tells an operator's tool from an application.
    bool administers = broker->settings->security.authentication
                           ? access_is_administrator(broker, &channel->principal)
                           : (processor->actions & (ACL_PUB | ACL_SUB)) == 0 ||
                                 channel->place == CHANNEL_OF_ADMINISTRATOR;
    return administers ? CHANNEL_OF_ADMINISTRATOR : CHANNEL_TURNED_AWAY;
}

/* Operators must be able to examine and repair a group without a leader. Clients send a heartbeat
 * rarely, and a revocation undoes it. */
static bool is_served_while_behind(const struct processor *processor)
{
    return processor->resource == ON_NODE || processor->place == PLACE_BOTH ||
           (processor->place == PLACE_HERE &&
            (processor->resource == ON_CLUSTER || processor->resource == ON_QUESTION));
}

/* While behind, these are served only to those whose rights the log cannot have revoked. The record
 * takes a change on this replica's word. */
static bool is_served_to_local_users(const struct broker *broker, int32_t code)
{
    bool reads = code == REQUEST_PULL_MESSAGE || code == REQUEST_LITE_PULL_MESSAGE ||
                 code == REQUEST_QUERY_MESSAGE || code == REQUEST_VIEW_MESSAGE_BY_ID;
    return code == REQUEST_RAFTMQ_CLUSTER_CHANGE || (reads && catch_up_is_survivor(broker));
}

/* For an operator's request that a replica serves without a leader. A change by a replicated user
 * waits for other copies of that user, and so does a denial: its secret or rights may be newer. */
static enum status check_operator(struct broker *broker, const struct processor *processor,
                                  struct request *request, bool repeat)
{
    struct slice name = {0};
    command_find(request->command, FIELD_ACCESS_KEY, &name);
    bool doubted =
        (processor->actions & ACL_UPDATE) != 0 && machine_user_find(broker->machine, name) != NULL;
    enum status status =
        access_check(broker, request, processor->actions, processor->resource, repeat || doubted);
    if (status == STATUS_OK && doubted) {
        return user_inquiry_begin(broker, request, true) ? STATUS_PENDING : STATUS_BUSY;
    }
    return status == STATUS_DENIED && user_inquiry_begin(broker, request, false) ? STATUS_PENDING
                                                                                 : status;
}

/* The checks that every request passes before its processor sees it. */
static enum status admit(struct broker *broker, const struct processor *processor,
                         struct request *request, bool repeat)
{
    struct channel *channel = request->channel;
    enum status status = request_check_bounds(request, processor->resource);
    if (status != STATUS_OK) {
        status = long_list_admit(broker, processor, request);
    }
    // A follower relays only once it has caught up itself.
    bool behind = broker->catch_up.behind && channel->via == NULL;
    bool local_only = behind && is_served_to_local_users(broker, processor->code);
    if (status == STATUS_OK && behind && !local_only && !is_served_while_behind(processor)) {
        return catch_up_hold(broker, request);
    }
    if (status == STATUS_OK) {
        bool inquires = processor->place == PLACE_HERE && processor->resource == ON_CLUSTER &&
                        !local_only && user_inquiry_applies(broker, request);
        status = inquires ? check_operator(broker, processor, request, repeat)
                          : access_check(broker, request, processor->actions, processor->resource,
                                         repeat);
    }
    if (status == STATUS_DENIED && behind && processor->resource != ON_NODE &&
        command_find(request->command, FIELD_ACCESS_KEY, &(struct slice){0})) {
        return catch_up_hold(broker, request);
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (local_only &&
        machine_user_find(broker->machine, name_slice(&channel->principal.user)) != NULL) {
        return catch_up_hold(broker, request);
    }
    if (channel->place != CHANNEL_ORDINARY) {
        channel->place = reserved_place(broker, channel, processor);
    }
    if (channel->place == CHANNEL_TURNED_AWAY) {
        return STATUS_NO_PLACE;
    }
    // An administrator must be able to correct a quota that is too low.
    bool administers = processor->resource == ON_CLUSTER || processor->resource == ON_CLUSTER_RAW;
    status = administers ? STATUS_OK : quota_admit_connection(broker, request);
    status = status == STATUS_OK ? mirror_admits(broker, request) : status;
    if (status != STATUS_OK) {
        return status;
    }
    return permission_allows(&broker->live, request->command->code)
               ? record_admits(broker, request)
               : request_fail(request, STATUS_NO_PERMISSION,
                              "brokerPermission=%d does not allow this request",
                              live_permission(&broker->live));
}

static enum status admit_and_process(struct broker *broker, const struct processor *processor,
                                     struct request *request, bool repeat)
{
    struct body_scope scope; // Access control and the processor both decode the body.
    struct channel *outer = broker->proposer.requester;
    body_scope_begin(&scope, request->command->body);
    broker->proposer.requester = request->channel;
    enum status status = admit(broker, processor, request, repeat);
    if (status == STATUS_OK) {
        status = process(broker, processor, request);
    }
    broker->proposer.requester = outer;
    body_scope_end(&scope);
    return status;
}

/* A request, which is processed again if it needs index entries from the store. */
struct dispatch {
    const struct command *command;
    struct channel *channel;
    struct command *copy; /* Once it has waited, */
    uint64_t speaker_id;  /* and whose it is. */
    bool was_held;        /* As in struct request. */
    uint64_t held_since_ms;
};

/* False if it has to wait. */
static bool serve(struct broker *broker, struct dispatch *dispatch)
{
    const struct command *command = dispatch->command;
    struct channel *channel = dispatch->channel;
    struct request request;
    request.command = command;
    request.channel = speaker_of(broker, channel, command);
    request.was_held = dispatch->was_held;
    request.held_since_ms = dispatch->held_since_ms;
    request.body = (struct buf){0};
    request.scratch_size = 0;
    request.remark[0] = '\0';
    request.to = (struct reply_to){
        .channel_id = request.channel == NULL ? channel->id : request.channel->id,
        .code = command->code,
        .opaque = command->opaque,
        .serialize_type = (uint8_t)command->serialize_type,
        .oneway = command_is_oneway(command),
    };
    command_init_response(&request.response, command, 0);
    dispatch->speaker_id = request.to.channel_id;

    const struct processor *processor = processor_find(command->code);
    enum status status;
    if (request.channel == NULL) {
        status = STATUS_LIMIT;
    } else if (dispatch->copy == NULL && speaks_unknown(channel, command)) {
        status = request_fail(&request, STATUS_NOT_LEADER, "only replicas of this group relay");
    } else if (processor == NULL) {
        status = request_fail(&request, STATUS_NOT_SUPPORTED,
                              "request code %d (%s) is not supported by raftmq %s", command->code,
                              request_code_name(command->code), RAFTMQ_VERSION);
    } else {
        status = admit_and_process(broker, processor, &request, dispatch->copy != NULL);
    }
    if (status != STATUS_PENDING && machine_index_status(broker->machine) != STATUS_OK) {
        status = store_missed(broker) ? STATUS_PENDING : machine_index_status(broker->machine);
        request.remark[0] = '\0';
    } else {
        ASSERT(!store_missed(broker)); // A processor reads indexes before it has any effect.
    }
    if (status == STATUS_OK) {
        if (request.body.size > 0) {
            request.response.body = buf_slice(&request.body);
        }
        broker_reply(broker, &request.to, &request.response);
    } else if (status != STATUS_PENDING) {
        broker_reply_status(broker, &request.to, status, request.remark);
    }
    buf_close(&request.body);
    return !store_missed(broker);
}

static bool attempt(struct broker *broker, void *context)
{
    struct dispatch *dispatch = context;
    if (dispatch->copy != NULL) {
        dispatch->channel =
            broker->stopping ? NULL : channels_find(&broker->channels, dispatch->speaker_id);
    }
    if (dispatch->channel == NULL || serve(broker, dispatch)) {
        free(dispatch->copy);
        return true;
    }
    if (dispatch->copy == NULL) {
        dispatch->command = dispatch->copy = command_copy(dispatch->command);
    }
    return false;
}

void dispatch_request(struct broker *broker, struct channel *channel, const struct command *command)
{
    struct dispatch dispatch = {.command = command, .channel = channel};
    broker->counters.requests++;
    // A drain need not wait for gRPC clients: they move when the node tells them to.
    broker->traffic.data_requests +=
        !channel->from_gateway && traffic_is_data_request(command->code);
    store_attempt(broker, attempt, &dispatch, sizeof dispatch, command_copy_size(command));
}

void dispatch_held(struct broker *broker, uint64_t channel_id, struct command *copy,
                   uint64_t since_ms)
{
    struct dispatch dispatch = {.command = copy,
                                .copy = copy,
                                .speaker_id = channel_id,
                                .was_held = true,
                                .held_since_ms = since_ms};
    store_attempt(broker, attempt, &dispatch, sizeof dispatch, command_copy_size(copy));
}
