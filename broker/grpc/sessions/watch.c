#include "broker/grpc/sessions/watch.h"
#include "broker/grpc/sessions/session.h"
#include "common/base/min_max.h"
#include "common/remoting/pop_handle.h"
#include "common/remoting/security/signature.h"

#include <stdlib.h>

enum {
    POLL_MS = 5000,
    POLL_MARGIN_MS = 5000,
    /* How soon a waiting call replaces the polls that ended early. */
    RENEW_MS = 1000,
    /* Between polls of a retry topic, which may be missing, or announce another topic's messages.
     */
    RETRY_TOPIC_PAUSE_MS = 3000,
    /* The most watches with long polls. They fill less than half of what a follower can relay. */
    LASTING_MAX = 4096,
    /* An empty response that comes sooner than this wakes no call, because polling again at once
     * would spin. */
    POLL_MIN_MS = 100,
    /* The most watches of one session. Further receives just wait for their timers. */
    WATCHES_MAX = 1024,
};

enum subject { OF_TOPIC, OF_RETRY_TOPIC, SUBJECTS };

enum watch_state {
    WATCH_BRIEF,   /* Its polls are short, and pops follow each of them. */
    WATCH_QUIET,   /* Its polls are long, and have reported nothing. */
    WATCH_STIRRED, /* Its polls are long, and one has reported a message or an error. */
};

struct watch {
    struct map_node node;
    uint64_t key;
    struct session *session;
    size_t references;
    enum watch_state state;
    struct name group;
    struct name topic;
    uint64_t retry_topic_due_ms;
    bool polling[SUBJECTS][TARGETS_MAX];
    struct list waiting;
};

struct poll {
    struct watch *watch;
    struct target *target;
    enum subject subject;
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
    watch->session->gateway->lasting_watch_count -= watch->state != WATCH_BRIEF;
    map_remove(&watch->session->watches, &watch->node);
    session_release(watch->session);
    free(watch);
}

/* A broker tells one consumer of a group at a time, and this one is not waiting any more. */
static void pass_on(const struct watch *watch, struct target *target)
{
    struct draft draft;
    draft_init(&draft, REQUEST_NOTIFICATION);
    draft_text(&draft, "consumerGroup", name_slice(&watch->group));
    draft_text(&draft, "topic", name_slice(&watch->topic));
    draft_number(&draft, "queueId", -1);
    draft_number(&draft, "pollTime", 0);
    draft_flag(&draft, POP_FIELD_WATCH, true);
    link_notify(&target->link, &draft);
}

static void on_notified(void *context, enum status status, const struct command *response)
{
    struct poll *poll = context;
    struct watch *watch = poll->watch;
    bool failed = status != STATUS_OK || response->code != RESPONSE_SUCCESS;
    bool found = !failed && slice_equals_text(field_text(response, "hasMsg"), "true");
    if (found) {
        poll->target->avoid_until_ms = 0;
    }
    if (found && poll->subject == OF_TOPIC && watch->state != WATCH_BRIEF &&
        list_empty(&watch->waiting)) {
        pass_on(watch, poll->target);
    }
    // A retry topic need not exist.
    if (watch->state == WATCH_QUIET && (found || (failed && poll->subject == OF_TOPIC))) {
        watch->state = WATCH_STIRRED;
    }
    if (found || gateway_now(watch->session->gateway) - poll->started_ms >= POLL_MIN_MS) {
        calls_wake(&watch->waiting);
    }
    watch->polling[poll->subject][poll->target->index] = false;
    free(poll);
    release(watch);
}

static uint64_t key_of(const struct command *notification)
{
    uint64_t key = 0;
    for (uint32_t i = 0; i < notification->field_count; i++) {
        key = key * 31 + map_hash(notification->fields[i].value);
    }
    return key;
}

static struct watch *find(const struct session *session, uint64_t key)
{
    struct map_node *node = map_find(&session->watches, slice_of(&key, sizeof key));
    return node == NULL ? NULL : CONTAINER_OF(node, struct watch, node);
}

static struct watch *find_or_add(struct session *session, const struct command *notification)
{
    uint64_t key = key_of(notification);
    struct watch *watch = find(session, key);
    if (watch != NULL || session->watches.count == WATCHES_MAX) {
        return watch;
    }
    watch = mem_zalloc(sizeof *watch);
    watch->key = key;
    watch->session = session;
    ASSERT(name_set(&watch->group, field_text(notification, "consumerGroup")));
    ASSERT(name_set(&watch->topic, field_text(notification, "topic")));
    session->references++;
    list_init(&watch->waiting);
    map_put(&session->watches, &watch->node, slice_of(&watch->key, sizeof key));
    return watch;
}

bool watch_is_quiet(const struct session *session, const struct draft *notification)
{
    const struct watch *watch = find(session, key_of(&notification->command));
    return watch != NULL && watch->state == WATCH_QUIET;
}

/* Sends the notification to each readable broker group that does not hold it already. */
static void poll_groups(struct call *call, const struct topic_view *view, struct watch *watch,
                        enum subject subject, struct draft *notification)
{
    const struct catalog *catalog = &call->gateway->catalog;
    uint32_t poll_ms = watch->state == WATCH_BRIEF ? POLL_MS : POP_WATCH_MS;
    draft_number(notification, "pollTime", poll_ms);
    if (watch->state != WATCH_BRIEF) {
        draft_flag(notification, POP_FIELD_WATCH, true);
    }
    command_add_grpc_credential(&notification->command, call->authorization, call->date_time);
    for (size_t i = 0; i < catalog->count; i++) {
        struct target *target = catalog->groups[i];
        if (view->shards[target->index].readable > 0 && !watch->polling[subject][target->index]) {
            struct poll *poll = mem_alloc(sizeof *poll);
            *poll = (struct poll){watch, target, subject, gateway_now(call->gateway)};
            watch->polling[subject][target->index] = true;
            watch->references++;
            link_request(&session_link(call->session, target)->link, notification,
                         poll_ms + POLL_MARGIN_MS, on_notified, poll);
        }
    }
}

void watch_wait(struct call *call, const struct topic_view *view, struct draft *notification,
                struct draft *of_retry_topic, uint64_t ms, call_step *step)
{
    struct gateway *gateway = call->gateway;
    struct watch *watch = find_or_add(call->session, &notification->command);
    if (watch == NULL) {
        call_wait(call, NULL, ms, step);
        return;
    }
    watch->references++;
    bool lasts = of_retry_topic != NULL &&
                 (watch->state != WATCH_BRIEF || gateway->lasting_watch_count < LASTING_MAX);
    if (lasts) {
        gateway->lasting_watch_count += watch->state == WATCH_BRIEF;
        watch->state = WATCH_QUIET;
    }
    poll_groups(call, view, watch, OF_TOPIC, notification);
    if (lasts && gateway_now(gateway) >= watch->retry_topic_due_ms) {
        watch->retry_topic_due_ms = gateway_now(gateway) + RETRY_TOPIC_PAUSE_MS;
        poll_groups(call, view, watch, OF_RETRY_TOPIC, of_retry_topic);
    }
    call_wait(call, &watch->waiting, watch->state == WATCH_BRIEF ? ms : u64_min(ms, RENEW_MS),
              step);
    release(watch);
}
