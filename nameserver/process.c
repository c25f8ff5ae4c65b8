/* Which request goes to which handler, and how a handler's status becomes an answer. */
#include "common/remoting/codes.h"
#include "common/remoting/extension.h"
#include "common/remoting/response_status.h"
#include "nameserver/nameserver_internal.h"

struct route {
    int32_t code;
    enum nameserver_access access;
    enum status (*handler)(struct request *request);
};

static const struct route routes[] = {
    {REQUEST_GET_ROUTEINFO_BY_TOPIC, ACCESS_OPEN, nameserver_route},
    {REQUEST_REGISTER_BROKER, ACCESS_NODE, nameserver_register_broker},
    {REQUEST_UNREGISTER_BROKER, ACCESS_NODE, nameserver_unregister_broker},
    {REQUEST_BROKER_HEARTBEAT, ACCESS_NODE, nameserver_broker_heartbeat},
    {REQUEST_QUERY_DATA_VERSION, ACCESS_NODE, nameserver_query_data_version},
    {REQUEST_GET_BROKER_CLUSTER_INFO, ACCESS_OPEN, nameserver_cluster_info},
    {REQUEST_GET_BROKER_MEMBER_GROUP, ACCESS_OPEN, nameserver_member_group},
    {REQUEST_RAFTMQ_BROKER_KIND, ACCESS_NODE, nameserver_broker_kind},
    {REQUEST_GET_ALL_TOPIC_LIST_FROM_NAMESERVER, ACCESS_OPEN, nameserver_topic_list},
    {REQUEST_GET_TOPICS_BY_CLUSTER, ACCESS_OPEN, nameserver_topics_by_cluster},
    {REQUEST_GET_SYSTEM_TOPIC_LIST_FROM_NS, ACCESS_OPEN, nameserver_system_topics},
    {REQUEST_GET_UNIT_TOPIC_LIST, ACCESS_OPEN, nameserver_unit_topics},
    {REQUEST_GET_HAS_UNIT_SUB_TOPIC_LIST, ACCESS_OPEN, nameserver_unit_sub_topics},
    {REQUEST_GET_HAS_UNIT_SUB_UNUNIT_TOPIC_LIST, ACCESS_OPEN, nameserver_unit_sub_alone_topics},
    {REQUEST_DELETE_TOPIC_IN_NAMESRV, ACCESS_SIGNED, nameserver_delete_topic},
    {REQUEST_RAFTMQ_DELETE_ROUTE, ACCESS_SIGNED, nameserver_delete_route},
    {REQUEST_RAFTMQ_FORGET_ROUTES, ACCESS_SIGNED, nameserver_forget_routes},
    {REQUEST_REGISTER_TOPIC_IN_NAMESRV, ACCESS_NODE, nameserver_register_topic},
    {REQUEST_WIPE_WRITE_PERM_OF_BROKER, ACCESS_SIGNED, nameserver_wipe_write},
    {REQUEST_ADD_WRITE_PERM_OF_BROKER, ACCESS_SIGNED, nameserver_add_write},
    {REQUEST_PUT_KV_CONFIG, ACCESS_SIGNED, nameserver_put_kv},
    {REQUEST_GET_KV_CONFIG, ACCESS_OPEN, nameserver_get_kv},
    {REQUEST_DELETE_KV_CONFIG, ACCESS_SIGNED, nameserver_delete_kv},
    {REQUEST_GET_KVLIST_BY_NAMESPACE, ACCESS_OPEN, nameserver_list_kv},
    {REQUEST_UPDATE_NAMESRV_CONFIG, ACCESS_SIGNED, nameserver_update_config},
    {REQUEST_GET_NAMESRV_CONFIG, ACCESS_SIGNED, nameserver_get_config},
};

static enum status handle(struct request *request);

enum nameserver_access nameserver_access_of(int32_t code)
{
    for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++) {
        if (routes[i].code == code) {
            return routes[i].access;
        }
    }
    return ACCESS_OPEN; // To learn that it is not supported.
}

static bool asks_about_routes(int32_t code)
{
    return nameserver_access_of(code) == ACCESS_OPEN && code != REQUEST_GET_KV_CONFIG &&
           code != REQUEST_GET_KVLIST_BY_NAMESPACE;
}

void nameserver_answer(struct nameserver *nameserver, const struct command *command,
                       uint64_t connection_id, enum route_view view, struct command *response)
{
    struct request request = {
        .nameserver = nameserver,
        .command = command,
        .response = response,
        .connection_id = connection_id,
        .view = view,
        .now_ms = clock_monotonic_ms(nameserver->options.clock),
    };
    buf_clear(&nameserver->body);
    buf_clear(&nameserver->scratch);
    buf_clear(&nameserver->remark);
    buf_reserve(&nameserver->scratch, 256); // Fields borrow from it: it must not move.
    command_init_response(response, command, RESPONSE_SUCCESS);
    enum status status = handle(&request);
    if (status == STATUS_OK && nameserver->body.size > FRAME_SIZE_MAX - HEADER_SIZE_MAX) {
        buf_clear(&nameserver->remark);
        buf_put_text(&nameserver->remark, "the response is larger than a frame");
        status = STATUS_INTERNAL;
    }
    response->remark = buf_slice(&nameserver->remark);
    if (status != STATUS_OK) {
        response->field_count = 0;
        response_set_status(response, status, response->remark);
        buf_clear(&nameserver->body);
    }
    if (!route_table_knows_leader(nameserver->routes) && asks_about_routes(command->code) &&
        (status == STATUS_OK || status == STATUS_TOPIC_UNKNOWN)) {
        bool empty = route_table_broker_count(nameserver->routes) == 0;
        command_add(response, FIELD_DOUBT, slice_text(empty ? DOUBT_EMPTY : DOUBT_LEADERLESS));
    }
    response->body = buf_slice(&nameserver->body);
}

static enum status handle(struct request *request)
{
    for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++) {
        if (routes[i].code == request->command->code) {
            return routes[i].handler(request);
        }
    }
    buf_printf(&request->nameserver->remark, "request code %d is not supported by a nameserver",
               request->command->code);
    return STATUS_NOT_SUPPORTED;
}
