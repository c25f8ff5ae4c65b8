#include "broker/grpc/sessions/shortcut.h"
#include "broker/grpc/sessions/session.h"
#include "common/remoting/extension.h"

enum {
    SHORTCUTS_MAX = 256,
    /* A client is busy in a broker group if this many of its requests succeed within BUSY_MS. */
    BUSY_REQUESTS = 32,
    BUSY_MS = 1000,
    UNUSED_MS = 30000,
    REOPEN_MS = 3000,
    HELLO_TIMEOUT_MS = 3000,
    /* As long as a follower waits for its former leader. */
    CLOSING_MAX_MS = 200,
    CHECK_PERIOD_MS = 10,
};

/* Returns 0 if this node has no replica of the group, or that knows no leader. */
static uint8_t leader_of(const struct session_link *own)
{
    const struct gateway_ports *ports = own->link.ports;
    return own->target->local && ports->leader_id != NULL
               ? ports->leader_id(ports->context, own->target->number)
               : 0;
}

void shortcut_close(struct session_link *own)
{
    struct shortcut *shortcut = &own->shortcut;
    struct gateway *gateway = own->session->gateway;
    if (shortcut->state != SHORTCUT_CLOSED) {
        shortcut->state = SHORTCUT_CLOSED;
        shortcut->due_ms = gateway_now(gateway) + REOPEN_MS;
        list_remove(&shortcut->in_gateway);
        gateway->shortcut_count--;
        link_disconnect(&shortcut->link);
    }
}

static void begin_closing(struct shortcut *shortcut, uint64_t now)
{
    if (shortcut->state == SHORTCUT_OPEN) {
        shortcut->state = SHORTCUT_CLOSING;
        shortcut->due_ms = now + CLOSING_MAX_MS;
    }
}

static void on_hello(void *context, enum status status, const struct command *response)
{
    struct session_link *own = context;
    if (own->shortcut.state == SHORTCUT_OPENING && status == STATUS_OK &&
        field_text(response, FIELD_SHORTCUT).size > 0) {
        own->shortcut.state = SHORTCUT_OPEN;
        own->shortcut.due_ms = gateway_now(own->session->gateway) + UNUSED_MS;
    } else {
        shortcut_close(own);
    }
    session_release(own->session);
}

static void try_opening(struct session_link *own)
{
    struct shortcut *shortcut = &own->shortcut;
    struct gateway *gateway = own->session->gateway;
    uint8_t leader_id = leader_of(own);
    struct host host = own->target->replicas[leader_id];
    if (host.port == 0 || leader_id == gateway->settings->node_id || own->link.closed ||
        gateway->shortcut_count == SHORTCUTS_MAX) {
        return;
    }
    shortcut->state = SHORTCUT_OPENING;
    shortcut->leader_id = leader_id;
    list_append(&gateway->shortcuts, &shortcut->in_gateway);
    gateway->shortcut_count++;
    own->session->references++;
    link_open_shortcut(&shortcut->link, &own->link, host, HELLO_TIMEOUT_MS, on_hello, own);
}

static void count_success(struct session_link *own, uint64_t now)
{
    struct shortcut *shortcut = &own->shortcut;
    if (now - shortcut->counted_ms >= BUSY_MS) {
        shortcut->counted_ms = now;
        shortcut->successes = 0;
    }
    if (++shortcut->successes != BUSY_REQUESTS) {
        return;
    }
    if (shortcut->state == SHORTCUT_OPEN) {
        shortcut->due_ms = now + UNUSED_MS;
    } else if (shortcut->state == SHORTCUT_CLOSED && now >= shortcut->due_ms) {
        try_opening(own);
    }
}

static bool reaches_leader(const struct session_link *own)
{
    const struct shortcut *shortcut = &own->shortcut;
    return shortcut->state == SHORTCUT_OPEN && shortcut->link.remote != NULL &&
           shortcut->leader_id == leader_of(own);
}

struct link *shortcut_begin_request(struct call *call)
{
    struct session_link *own = session_link(call->session, call->target);
    call->took_shortcut = call->path != PATH_USUAL && reaches_leader(own);
    own->shortcut.awaited += call->took_shortcut && call->path == PATH_SHORT_AWAITED;
    return call->took_shortcut ? &own->shortcut.link : &own->link;
}

void shortcut_end_request(struct call *call, enum shortcut_outcome outcome)
{
    struct session_link *own = session_link(call->session, call->target);
    own->shortcut.awaited -= call->took_shortcut && call->path == PATH_SHORT_AWAITED;
    // Only successes count, so a client that its replica does not admit gets no way around that.
    if (outcome == SHORTCUT_SUCCEEDED && call->path != PATH_USUAL) {
        count_success(own, gateway_now(call->gateway));
    } else if (outcome == SHORTCUT_UNAVAILABLE && call->took_shortcut) {
        begin_closing(&own->shortcut, gateway_now(call->gateway));
    }
}

static void check(struct session_link *own, uint64_t now)
{
    struct shortcut *shortcut = &own->shortcut;
    if (!reaches_leader(own) || (now >= shortcut->due_ms && shortcut->awaited == 0)) {
        begin_closing(shortcut, now);
    }
    if (shortcut->state == SHORTCUT_CLOSING &&
        (shortcut->awaited == 0 || now >= shortcut->due_ms)) {
        shortcut_close(own);
    }
}

uint64_t shortcuts_check(struct gateway *gateway)
{
    uint64_t now = gateway_now(gateway);
    if (now >= gateway->shortcut_check_ms) {
        gateway->shortcut_check_ms = now + CHECK_PERIOD_MS;
        LIST_FOREACH(at, &gateway->shortcuts)
        {
            check(CONTAINER_OF(at, struct session_link, shortcut.in_gateway), now);
        }
    }
    return gateway->shortcut_count > 0 ? gateway->shortcut_check_ms : UINT64_MAX;
}
