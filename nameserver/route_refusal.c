#include "nameserver/route_refusal.h"

#include "common/remoting/draft.h"
#include "common/remoting/extension.h"
#include "common/remoting/names.h"
#include "common/remoting/response_status.h"
#include "nameserver/nameserver_internal.h"

#include <inttypes.h>

enum { FALLBACK_MS = 2000 };

/* A producer that got no route asks for the template's next, and would choose among its queues. */
static bool may_fall_back(const struct connection *connection, uint64_t now_ms)
{
    return connection->refused.last_ms != 0 && now_ms - connection->refused.last_ms < FALLBACK_MS;
}

static void note_refusal(struct refused *refused, uint64_t now_ms)
{
    refused->fallback_ms = refused->last_ms == 0 ? now_ms : refused->fallback_ms;
    refused->paired_ms = refused->follows_fallback ? refused->paired_ms : now_ms;
    refused->follows_fallback = false;
    refused->last_ms = now_ms;
    refused->open++;
}

/* Returns whether none of the producer's threads is between its two requests. Some refusals are
 * never followed by a second request, but a long run of pairs shows that only one thread asks. */
static bool note_fallback(struct refused *refused, uint64_t now_ms)
{
    refused->paired_ms = refused->follows_fallback ? now_ms : refused->paired_ms;
    refused->follows_fallback = true;
    refused->fallback_ms = now_ms;
    refused->open -= refused->open > 0;
    return refused->open == 0 || now_ms - refused->paired_ms >= FALLBACK_MS;
}

static void reject(struct connection *connection, const struct command *command)
{
    struct nameserver *nameserver = connection->nameserver;
    struct command response;
    buf_clear(&nameserver->remark);
    buf_printf(&nameserver->remark,
               "this nameserver does not know the queues of broker group %s, and a route without "
               "them would move ordering keys",
               nameserver->refusals.missing.text);
    command_init_response(&response, command, 0);
    response_set_status(&response, STATUS_BUSY, buf_slice(&nameserver->remark));
    command_add(&response, FIELD_DOUBT, slice_text(DOUBT_PARTIAL));
    nameserver_send(connection, command, &response);
}

bool route_refusal_takes(struct connection *connection, const struct command *command)
{
    struct nameserver *nameserver = connection->nameserver;
    if (command->code != REQUEST_GET_ROUTEINFO_BY_TOPIC || command_is_oneway(command) ||
        field_text(command, FIELD_REGISTERED).size > 0) {
        return false;
    }
    struct slice topic = field_text(command, "topic");
    uint64_t now_ms = clock_monotonic_ms(nameserver->options.clock);
    const char *missing = route_table_missing(nameserver->routes, topic);
    bool falls_back = slice_equals_text(topic, TOPIC_DEFAULT) && may_fall_back(connection, now_ms);
    if (missing == NULL && !falls_back) {
        return false;
    }
    if (missing != NULL) {
        ASSERT(name_set(&nameserver->refusals.missing, slice_text(missing)));
    }
    if (!falls_back) {
        note_refusal(&connection->refused, now_ms);
    }
    nameserver->refusals.count++;
    // After an error, Go asks its next nameserver for the template. After a timeout, it asks that
    // one for the topic. An agent passes its clients' language on, but makes other requests too.
    if (command->language != LANGUAGE_GO || connection->use == USE_OTHER) {
        reject(connection, command);
    }
    if (falls_back && note_fallback(&connection->refused, now_ms) && connection->use != USE_OTHER) {
        conn_close(connection->conn, STATUS_OK);
    }
    nameserver->refusals.has_clients = true;
    return true;
}

/* A Java client stays with its nameserver while its connection lasts. One that is closed too soon
 * gets the template from the next. Returns whether any has yet to be closed. */
static bool send_clients_on(struct nameserver *nameserver)
{
    uint64_t now_ms = clock_monotonic_ms(nameserver->options.clock);
    bool remains = false;
    LIST_FOREACH(at, &nameserver->connections)
    {
        struct connection *connection = CONTAINER_OF(at, struct connection, in_nameserver);
        if (connection->refused.last_ms == 0 || connection->use == USE_OTHER) {
            continue;
        }
        // A producer that keeps sending is closed only at a safe moment, after a fallback.
        if (now_ms - connection->refused.fallback_ms < FALLBACK_MS) {
            remains = true;
        } else {
            conn_close(connection->conn, STATUS_OK);
        }
    }
    return remains;
}

void route_refusal_scan(struct nameserver *nameserver)
{
    struct route_refusals *refusals = &nameserver->refusals;
    if (refusals->count > 0) {
        log_warn(nameserver->options.log, "withholding routes that may lack a broker group",
                 "broker=%s requests=%" PRIu64 "; start that group", refusals->missing.text,
                 refusals->count);
        refusals->count = 0;
    }
    refusals->has_clients = refusals->has_clients && send_clients_on(nameserver);
}
