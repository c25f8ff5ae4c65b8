#include "broker/grpc/sessions/lite_copy.h"

#include "broker/grpc/sessions/session.h"
#include "broker/grpc/sessions/upstream.h"
#include "common/remoting/attributes/lite_names.h"
#include "common/remoting/codes.h"
#include "common/remoting/extension.h"

enum { ASK_TIMEOUT_MS = 500, RETRY_PERIOD_MS = 2000, LITE_COPY_NEEDED = 1 };

static void ask_next(struct call *call);

static struct receive_memory *source_at(const struct call *call, const struct target *target)
{
    const struct lite_copy *copy = call->work;
    return session_source(call->session, copy->group, copy->topic, target);
}

static void ask(struct call *call, struct target *target, int64_t action, struct slice names,
                call_response_step *step)
{
    const struct lite_copy *copy = call->work;
    struct draft draft;
    draft_init(&draft, REQUEST_RAFTMQ_LITE_SYNC);
    draft_text(&draft, "topic", copy->topic);
    draft_text(&draft, "consumerGroup", copy->group);
    draft_text(&draft, "clientId", call->client_id);
    draft_number(&draft, "action", action);
    draft.command.body = names;
    upstream_ask_within(call, target, &draft, ASK_TIMEOUT_MS, step);
}

static void on_merged(struct call *call, const struct command *response)
{
    const struct lite_copy *copy = call->work;
    if (response->code == RESPONSE_SUCCESS) {
        source_at(call, copy->to)->lite_copy_due_ms = UINT64_MAX;
    }
    call_wait(call, NULL, 0, copy->then);
}

static void on_told(struct call *call, const struct command *response)
{
    const struct lite_copy *copy = call->work;
    if (response->code == RESPONSE_SUCCESS && response->body.size > 0) {
        ask(call, copy->to, LITE_SYNC_MERGE, response->body, on_merged);
    } else {
        call_wait(call, NULL, 0, ask_next);
    }
}

/* Asks the other broker groups in turn. The first one that knows the client has all of its lite
 * subscriptions. */
static void ask_next(struct call *call)
{
    struct lite_copy *copy = call->work;
    const struct catalog *catalog = &call->gateway->catalog;
    const struct topic_view *view = topics_require(call, copy->topic, TOPIC_CACHED, ask_next);
    if (view == NULL) {
        return;
    }
    while (copy->next < catalog->count) {
        struct target *target = catalog->groups[copy->next++];
        if (target != copy->to && view->shards[target->index].state == SHARD_PRESENT &&
            !target_avoided(target) &&
            source_at(call, target)->lite_copy_due_ms != LITE_COPY_NEEDED) {
            ask(call, target, LITE_SYNC_TELL, slice_text(""), on_told);
            return;
        }
    }
    // No group had subscriptions to copy. Later subscriptions reach the new group directly.
    source_at(call, copy->to)->lite_copy_due_ms = UINT64_MAX;
    call_wait(call, NULL, 0, copy->then);
}

bool lite_copy_begin(struct call *call, const struct topic_view *view)
{
    struct lite_copy *copy = call->work;
    const struct catalog *catalog = &call->gateway->catalog;
    uint64_t now = gateway_now(call->gateway);
    for (size_t i = 0; i < catalog->count; i++) {
        if (view->shards[catalog->groups[i]->index].state == SHARD_ABSENT) {
            source_at(call, catalog->groups[i])->lite_copy_due_ms = LITE_COPY_NEEDED;
        }
    }
    struct receive_memory *source = source_at(call, copy->to);
    if (now < source->lite_copy_due_ms) {
        return false;
    }
    source->lite_copy_due_ms = now + RETRY_PERIOD_MS;
    copy->next = 0;
    call_wait(call, NULL, 0, ask_next);
    return true;
}
