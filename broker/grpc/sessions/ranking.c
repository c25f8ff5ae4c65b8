#include "broker/grpc/sessions/ranking.h"
#include "broker/grpc/sessions/session.h"
#include "common/remoting/pop_handle.h"
#include "common/remoting/signature.h"

#include <stdlib.h>

enum { ASK_TIMEOUT_MS = 1000 };

/* It may outlive its call. */
struct survey {
    size_t references;
    struct list waiting;     /* The call, */
    struct ranking *ranking; /* and while that waits, where its results go. */
};

struct question_of_rank {
    struct survey *survey;
    struct target *target;
};

bool topic_is_ranked(const struct topic_view *view)
{
    const struct catalog *catalog = &view->gateway->catalog;
    for (size_t i = 0; i < catalog->count; i++) {
        if (view->shards[catalog->groups[i]->index].type == PB__MESSAGE_TYPE__PRIORITY) {
            return true;
        }
    }
    return false;
}

static void release(struct survey *survey)
{
    if (--survey->references == 0) {
        calls_wake(&survey->waiting);
        free(survey);
    }
}

/* Among equals the first response wins, so the groups share the load. */
static void note(struct ranking *ranking, struct target *target, int32_t rank)
{
    int32_t lower = rank;
    if (ranking->best == NULL || rank > ranking->best_rank) {
        lower = ranking->best_rank;
        ranking->best = target;
        ranking->best_rank = rank;
    }
    ranking->next_rank = lower > ranking->next_rank ? lower : ranking->next_rank;
}

static void on_told(void *context, enum status status, const struct command *response)
{
    struct question_of_rank *question = context;
    struct survey *survey = question->survey;
    if (status != STATUS_OK) {
        target_avoid(question->target);
    } else if (!list_empty(&survey->waiting) &&
               slice_equals_text(field_text(response, "hasMsg"), "true")) {
        note(survey->ranking, question->target, (int32_t)field_number(response, POP_FIELD_RANK));
    }
    free(question);
    release(survey);
}

void ranking_ask(struct call *call, const struct topic_view *view, struct draft *notification,
                 struct ranking *ranking, call_step *step)
{
    const struct catalog *catalog = &call->gateway->catalog;
    struct survey *survey = mem_alloc(sizeof *survey);
    *survey = (struct survey){.references = 1, .ranking = ranking};
    *ranking = (struct ranking){0};
    list_init(&survey->waiting);
    draft_number(notification, "pollTime", 0);
    draft_number(notification, POP_FIELD_RANK, 0);
    command_add_grpc_credential(&notification->command, call->authorization, call->date_time);
    size_t first = random_below(&call->gateway->random, catalog->count);
    for (size_t i = 0; i < catalog->count; i++) {
        struct target *target = catalog->groups[(first + i) % catalog->count];
        if (view->shards[target->index].readable > 0 && !target_avoided(target)) {
            struct question_of_rank *question = mem_alloc(sizeof *question);
            *question = (struct question_of_rank){survey, target};
            survey->references++;
            link_request(&session_link(call->session, target)->link, notification, ASK_TIMEOUT_MS,
                         on_told, question);
        }
    }
    call_wait(call, &survey->waiting, call_remaining_ms(call) / 2, step);
    release(survey);
}
