#include "admin/agent/directory.h"

#include "admin/agent/ends.h"
#include "admin/agent/groups.h"
#include "common/net/remote.h"
#include "common/remoting/codes.h"

#include <stdlib.h>

enum {
    POLL_MS = 200,
    POLL_TROUBLED_MS = 60,
    POLL_IDLE_MS = 1000,
    HEDGE_MS = 150,
    ROTATE_MS = 1000,
    QUERY_TIMEOUT_MS = 2500,
    QUERIES_MAX = 1024,
    QUERY_SIZE_MAX = 4096,
};

struct asker {
    struct list link;
    struct agent_directory *directory;
    struct conn *conn;
};

struct query {
    struct list link; /* Until it has ended. */
    struct agent_directory *directory;
    struct asker *asker; /* NULL: it is the poll, or nobody waits. */
    struct buf frame;
    size_t first; /* The place of the first nameserver asked, */
    size_t asked; /* and how many were. */
    size_t calls; /* Under way; it is freed after the last. */
    uint64_t asked_ms;
    struct attempt {
        struct query *query;
    } attempts[AGENT_SERVERS_MAX]; /* By place. */
};

struct agent_directory {
    struct agent *agent;
    struct listener listener;
    struct rpc *rpc;
    struct remote *nameservers[AGENT_SERVERS_MAX];
    size_t count;
    size_t closed_count;
    size_t current;
    struct list askers;
    struct list queries;
    size_t query_count; /* In that list. */
    struct query *poll;
    uint64_t polled_ms;
    uint64_t calm_ms; /* When there was last no trouble, or another nameserver was chosen. */
    bool warned;
    struct buf scratch;
};

static void decode(struct query *query, struct command *request)
{
    buf_clear(&query->directory->scratch);
    ASSERT(command_decode(buf_slice(&query->frame), &query->directory->scratch, request) ==
           STATUS_OK);
}

static void on_polled(struct agent_directory *directory, const struct command *response)
{
    struct agent *agent = directory->agent;
    directory->poll = NULL;
    agent->stats.nameserver_up = response != NULL;
    if (response == NULL && !directory->warned) {
        log_warn(agent->options.log, "no nameserver answers", "count=%zu", directory->count);
    }
    directory->warned = response == NULL;
    if (response != NULL && !agent_groups_follow(agent, response->body)) {
        directory->current = (directory->current + 1) % directory->count; // It has just started.
    }
}

static void respond(struct query *query, const struct command *response)
{
    struct command request;
    struct buf route = {0};
    decode(query, &request);
    if (response == NULL) {
        application_reject(query->asker->conn, &request, STATUS_CONNECT_FAILED,
                           "the agent reaches no nameserver");
        return;
    }
    struct command copy = *response;
    if (request.code == REQUEST_GET_ROUTEINFO_BY_TOPIC && response->code == RESPONSE_SUCCESS &&
        agent_groups_rewrite_route(query->directory->agent, response->body, &route)) {
        copy.body = buf_slice(&route);
    }
    application_respond(query->asker->conn, request.opaque, request.serialize_type, &copy);
    buf_close(&route);
}

static void free_if_done(struct query *query)
{
    if (query->calls == 0 && !list_linked(&query->link)) {
        buf_close(&query->frame);
        free(query);
    }
}

static void end(struct query *query, const struct command *response)
{
    struct agent_directory *directory = query->directory;
    list_remove(&query->link);
    directory->query_count--;
    if (query == directory->poll) {
        on_polled(directory, response);
    } else if (query->asker != NULL) {
        respond(query, response);
    }
    free_if_done(query);
}

static rpc_cb on_response;

static void ask_next(struct query *query)
{
    struct agent_directory *directory = query->directory;
    struct command request;
    query->asked_ms = agent_now(directory->agent);
    decode(query, &request);
    while (query->asked < directory->count) {
        size_t place = (query->first + query->asked++) % directory->count;
        query->attempts[place].query = query;
        if (remote_call(directory->nameservers[place], &request, QUERY_TIMEOUT_MS, on_response,
                        &query->attempts[place]) == STATUS_PENDING) {
            query->calls++;
            return;
        }
    }
    if (query->calls == 0) {
        end(query, NULL);
    }
}

static void on_response(void *context, enum status status, const struct command *response)
{
    struct attempt *attempt = context;
    struct query *query = attempt->query;
    query->calls--;
    if (!list_linked(&query->link)) {
        free_if_done(query);
    } else if (status != STATUS_OK) {
        ask_next(query);
    } else {
        if (query->directory->current == query->first) {
            query->directory->current = (size_t)(attempt - query->attempts);
        }
        end(query, response);
    }
}

static struct query *query_new(struct agent_directory *directory, struct asker *asker)
{
    struct query *query = mem_zalloc(sizeof *query);
    query->directory = directory;
    query->asker = asker;
    query->first = directory->current;
    list_append(&directory->queries, &query->link);
    directory->query_count++;
    return query;
}

void agent_directory_tick(struct agent_directory *directory, bool troubled)
{
    uint64_t now = agent_now(directory->agent);
    LIST_FOREACH(at, &directory->queries)
    {
        struct query *query = CONTAINER_OF(at, struct query, link);
        if (now - query->asked_ms >= HEDGE_MS) {
            ask_next(query);
        }
    }
    if (!troubled || now - directory->calm_ms >= ROTATE_MS) {
        directory->calm_ms = now;
        directory->current = (directory->current + troubled) % directory->count;
    }
    uint64_t period_ms = troubled ? POLL_TROUBLED_MS : POLL_MS;
    if (list_empty(&directory->agent->sessions) && directory->agent->groups.count > 0) {
        period_ms = POLL_IDLE_MS;
    }
    if (directory->poll == NULL && now - directory->polled_ms >= period_ms) {
        struct command request;
        command_init_request(&request, REQUEST_GET_BROKER_CLUSTER_INFO, 0);
        directory->polled_ms = now;
        directory->poll = query_new(directory, NULL);
        command_encode(&request, &directory->poll->frame);
        ask_next(directory->poll);
    }
}

/* --- Applications ------------------------------------------------------------------------- */

/* A change would reach one nameserver, while its sender believes that it has reached all. */
static bool is_query(int32_t code)
{
    return code == REQUEST_GET_ROUTEINFO_BY_TOPIC || code == REQUEST_GET_BROKER_CLUSTER_INFO ||
           code == REQUEST_GET_ALL_TOPIC_LIST_FROM_NAMESERVER ||
           code == REQUEST_GET_TOPICS_BY_CLUSTER || code == REQUEST_GET_KV_CONFIG ||
           code == REQUEST_GET_KVLIST_BY_NAMESPACE;
}

static void on_command(struct conn *conn, const struct command *command, struct slice frame)
{
    struct asker *asker = conn_context(conn);
    if (asker == NULL || command_is_response(command) || command_is_oneway(command)) {
        return;
    }
    if (!is_query(command->code)) {
        application_reject(conn, command, STATUS_NOT_SUPPORTED,
                           "this is an agent; administer the cluster at its own nameservers");
    } else if (frame.size > QUERY_SIZE_MAX) {
        application_reject(conn, command, STATUS_BODY_TOO_LARGE, "a query has at most 4 KiB");
    } else if (asker->directory->query_count >= QUERIES_MAX) {
        application_reject(conn, command, STATUS_OVERLOADED, NULL);
    } else {
        struct query *query = query_new(asker->directory, asker);
        buf_put_slice(&query->frame, frame);
        ask_next(query);
    }
}

static void asker_free(struct asker *asker)
{
    LIST_FOREACH(at, &asker->directory->queries)
    {
        struct query *query = CONTAINER_OF(at, struct query, link);
        query->asker = query->asker == asker ? NULL : query->asker;
    }
    application_drop(asker->directory->agent, &asker->conn);
    list_remove(&asker->link);
    free(asker);
}

static void on_close(struct conn *conn, enum status why)
{
    (void)why;
    if (conn_context(conn) != NULL) {
        asker_free(conn_context(conn));
    }
}

static void on_pending(struct listener *listener)
{
    static const struct conn_events events = {on_command, on_close};
    struct agent_directory *directory = listener->context;
    struct conn *conn =
        application_accept(directory->agent, listener, &directory->agent->options.tls,
                           (struct conn_options){.events = &events});
    if (conn != NULL) {
        struct asker *asker = mem_alloc(sizeof *asker);
        *asker = (struct asker){.directory = directory, .conn = conn};
        list_append(&directory->askers, &asker->link);
        conn_set_context(conn, asker);
    }
}

struct agent_directory *agent_directory_open(struct agent *agent)
{
    static const struct remote_events no_events = {0};
    struct agent_options *options = &agent->options;
    struct agent_directory *directory = mem_zalloc(sizeof *directory);
    if (listener_open(&directory->listener, options->loop, options->listen, on_pending,
                      directory) != STATUS_OK) {
        free(directory);
        return NULL;
    }
    directory->agent = agent;
    directory->count = options->nameservers.count;
    directory->current = random_below(&options->random, directory->count);
    directory->rpc = rpc_new(options->loop, (QUERIES_MAX + 1) * directory->count);
    list_init(&directory->askers);
    list_init(&directory->queries);
    for (size_t i = 0; i < directory->count; i++) {
        directory->nameservers[i] = remote_new(&(struct remote_options){
            .loop = options->loop,
            .rpc = directory->rpc,
            .host = options->nameservers.hosts[i],
            .events = &no_events,
            .log = options->log,
            .random = &options->random,
            .tls = options->tls.always ? options->tls.dialed : NULL,
        });
    }
    return directory;
}

static void on_nameserver_closed(void *context)
{
    struct agent_directory *directory = context;
    if (++directory->closed_count == directory->count) {
        rpc_close(directory->rpc);
    }
}

void agent_directory_close(struct agent_directory *directory)
{
    listener_close(&directory->listener);
    LIST_FOREACH(at, &directory->askers)
    {
        asker_free(CONTAINER_OF(at, struct asker, link));
    }
    directory->poll = NULL;
    LIST_FOREACH(at, &directory->queries)
    {
        end(CONTAINER_OF(at, struct query, link), NULL);
    }
    for (size_t i = 0; i < directory->count; i++) {
        remote_close(directory->nameservers[i], on_nameserver_closed, directory);
    }
}

void agent_directory_free(struct agent_directory *directory)
{
    buf_close(&directory->scratch);
    free(directory);
}
