#include "broker/grpc/sessions/watch.h"
#include "broker/grpc/sessions/session.h"
#include "common/remoting/security/signature.h"

#include <stdlib.h>

enum {
    POLL_MS = 5000,
    POLL_TIMEOUT_MS = 2 * POLL_MS,
    /* An empty response that comes sooner than this wakes no call, because polling again at once
     * would spin. */
    POLL_MIN_MS = 100,
    /* The most watches of one session. Further receives just wait for their timers. */
    WATCHES_MAX = 1024,
};

struct watch {
    struct map_node node;
    uint64_t key;
    struct session *session;
    size_t references;
    bool polling[TARGETS_MAX];
    struct list waiting;
};

struct poll {
    struct watch *watch;
    struct target *target;
    uint64_t started_ms;
};

static void release(struct watch *watch)
{
    if (--watch->references > 0) {
        return;
    }
    LIST_FOREACH(at, &watch->waiting)
    {
        list_remove(at);
    }
    map_remove(&watch->session->watches, &watch->node);
    session_release(watch->session);
    free(watch);
}

static void on_notified(void *context, enum status status, const struct command *response)
{
    struct poll *poll = context;
    struct watch *watch = poll->watch;
    bool found = status == STATUS_OK && slice_equals_text(field_text(response, "hasMsg"), "true");
    if (found) {
        poll->target->avoid_until_ms = 0;
    }
    if (found || gateway_now(watch->session->gateway) - poll->started_ms >= POLL_MIN_MS) {
        calls_wake(&watch->waiting);
    }
    watch->polling[poll->target->index] = false;
    free(poll);
    release(watch);
}

static struct watch *find_or_add(struct session *session, const struct command *notification)
{
    uint64_t key = 0;
    for (uint32_t i = 0; i < notification->field_count; i++) {
        key = key * 31 + map_hash(notification->fields[i].value);
    }
    struct map_node *node = map_find(&session->watches, slice_of(&key, sizeof key));
    if (node != NULL) {
        return CONTAINER_OF(node, struct watch, node);
    }
    if (session->watches.count == WATCHES_MAX) {
        return NULL;
    }
    struct watch *watch = mem_zalloc(sizeof *watch);
    watch->key = key;
    watch->session = session;
    session->references++;
    list_init(&watch->waiting);
    map_put(&session->watches, &watch->node, slice_of(&watch->key, sizeof key));
    return watch;
}

void watch_wait(struct call *call, const struct topic_view *view, struct draft *notification,
                uint64_t ms, call_step *step)
{
    const struct catalog *catalog = &call->gateway->catalog;
    struct watch *watch = find_or_add(call->session, &notification->command);
    if (watch == NULL) {
        call_wait(call, NULL, ms, step);
        return;
    }
    watch->references++;
    draft_number(notification, "pollTime", POLL_MS);
    command_add_grpc_credential(&notification->command, call->authorization, call->date_time);
    for (size_t i = 0; i < catalog->count; i++) {
        struct target *target = catalog->groups[i];
        if (view->shards[target->index].readable > 0 && !watch->polling[target->index]) {
            struct poll *poll = mem_alloc(sizeof *poll);
            *poll = (struct poll){watch, target, gateway_now(call->gateway)};
            watch->polling[target->index] = true;
            watch->references++;
            link_request(&session_link(call->session, target)->link, notification, POLL_TIMEOUT_MS,
                         on_notified, poll);
        }
    }
    call_wait(call, &watch->waiting, ms, step);
    release(watch);
}
