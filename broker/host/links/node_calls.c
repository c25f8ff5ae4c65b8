#include "broker/host/links/node_calls.h"

#include "broker/core/channel/command_copy.h"

#include <stdlib.h>

struct node_calls {
    struct loop_seat *seat;
    struct peer_calls *peers;
    struct loop_mail mail;
    uv_mutex_t lock; /* Guards `asked`, and each call's state. */
    struct list asked;
};

/* One request. The node's shared loop frees it if it was abandoned; otherwise the calling group
 * does. */
struct call {
    enum { CALL_ASKED, CALL_ANSWERED, CALL_ABANDONED } state;
    struct node_calls *calls;
    struct list in_node;
    struct host host;
    struct command *request;
    struct command *response; /* NULL if no response has come. */
    struct list in_caller;
    struct loop_seat *seat;
    struct loop_mail answer;
    nameserver_cb *done;
    void *context;
};

static void call_free(struct call *call)
{
    free(call->request);
    free(call->response);
    free(call);
}

/* ---- On the node's loop ---- */

static void on_response(void *context, const struct command *response)
{
    struct call *call = context;
    struct node_calls *calls = call->calls;
    call->response = response == NULL ? NULL : command_copy(response);
    uv_mutex_lock(&calls->lock);
    if (call->state == CALL_ABANDONED) {
        call_free(call);
    } else {
        call->state = CALL_ANSWERED;
        loop_mail_post(call->seat, &call->answer);
    }
    uv_mutex_unlock(&calls->lock);
}

static struct call *take_asked(struct node_calls *calls)
{
    uv_mutex_lock(&calls->lock);
    struct list *link = list_pop(&calls->asked);
    uv_mutex_unlock(&calls->lock);
    return link == NULL ? NULL : CONTAINER_OF(link, struct call, in_node);
}

static void on_asked(struct loop_mail *mail)
{
    struct node_calls *calls = CONTAINER_OF(mail, struct node_calls, mail);
    for (struct call *call; (call = take_asked(calls)) != NULL;) {
        peer_calls_ask(calls->peers, call->host, call->request, on_response, call);
    }
}

struct node_calls *node_calls_new(struct loop_seat *seat, struct peer_calls *peers)
{
    struct node_calls *calls = mem_alloc(sizeof *calls);
    *calls = (struct node_calls){.seat = seat, .peers = peers, .mail.deliver = on_asked};
    ASSERT(uv_mutex_init(&calls->lock) == 0);
    list_init(&calls->asked);
    return calls;
}

void node_calls_close(struct node_calls *calls)
{
    loop_mail_recall(calls->seat, &calls->mail);
    for (struct call *call; (call = take_asked(calls)) != NULL;) {
        ASSERT(call->state == CALL_ABANDONED);
        call_free(call);
    }
    peer_calls_close(calls->peers);
}

void node_calls_free(struct node_calls *calls)
{
    uv_mutex_destroy(&calls->lock);
    free(calls);
}

/* ---- On a group's loop ---- */

static void on_answer(struct loop_mail *mail)
{
    struct call *call = CONTAINER_OF(mail, struct call, answer);
    list_remove(&call->in_caller);
    call->done(call->context, call->response);
    call_free(call);
}

void node_caller_init(struct node_caller *caller, struct node_calls *calls, struct loop_seat *seat)
{
    *caller = (struct node_caller){.calls = calls, .seat = seat};
    list_init(&caller->under_way);
}

void node_caller_ask(struct node_caller *caller, struct host host, const struct command *request,
                     nameserver_cb *done, void *context)
{
    struct node_calls *calls = caller->calls;
    struct call *call = mem_alloc(sizeof *call);
    *call = (struct call){
        .calls = calls,
        .host = host,
        .request = command_copy(request),
        .seat = caller->seat,
        .answer.deliver = on_answer,
        .done = done,
        .context = context,
    };
    list_append(&caller->under_way, &call->in_caller);
    uv_mutex_lock(&calls->lock);
    list_append(&calls->asked, &call->in_node);
    uv_mutex_unlock(&calls->lock);
    loop_mail_post(calls->seat, &calls->mail);
}

void node_caller_close(struct node_caller *caller)
{
    LIST_FOREACH(link, &caller->under_way)
    {
        struct call *call = CONTAINER_OF(link, struct call, in_caller);
        list_remove(link);
        nameserver_cb *done = call->done;
        void *context = call->context;
        uv_mutex_lock(&caller->calls->lock);
        if (call->state == CALL_ANSWERED) {
            loop_mail_recall(call->seat, &call->answer);
            call_free(call);
        } else {
            call->state = CALL_ABANDONED;
        }
        uv_mutex_unlock(&caller->calls->lock);
        done(context, NULL);
    }
}
