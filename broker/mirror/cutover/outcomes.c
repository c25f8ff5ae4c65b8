#include "broker/mirror/cutover/outcomes.h"
#include "common/remoting/names.h"

enum { PULLS_MAX = 16, CLOCK_MARGIN_MS = 60000, FENCING_MS = 1000 };

void outcomes_close(struct outcomes *outcomes)
{
    scan_close(&outcomes->scan);
    call_reset(&outcomes->search);
    call_reset(&outcomes->view);
    call_reset(&outcomes->end);
    queue_list_close(&outcomes->queues);
    *outcomes = (struct outcomes){0};
}

static void keep_if_late(void *argument, const struct message *message)
{
    struct outcomes *outcomes = argument;
    last_commits_offer(&outcomes->commits, message);
}

/* True when the entry's queue has been read, or is gone. */
static bool read_queue(struct outcomes *outcomes, struct context *context, struct copy *copy,
                       int64_t fenced_ms)
{
    const struct slice topic = name_slice(&outcomes->entry.topic);
    const int32_t id = outcomes->entry.queue_id;
    const struct copy_queue *queue = copier_find(&copy->copier, topic, id);
    if (!outcomes->scan.open && queue != NULL) {
        int64_t fence = queue->swept_end;
        // A master that was elected since stores any number of retries and due delays.
        if (queue->swept_ms > fenced_ms + FENCING_MS &&
            !scan_search(context, PART_CUTOVER, &outcomes->search, &context->master, topic, id,
                         fenced_ms, &fence)) {
            return false;
        }
        fence = fence < queue->swept_end ? fence : queue->swept_end;
        scan_open(&outcomes->scan, &context->master_bulk, &outcomes->flow, queue->reader.topic, id,
                  fence > LAST_COMMITS ? fence - LAST_COMMITS : 0, queue->swept_end);
    }
    call_reset(&outcomes->search);
    return !outcomes->scan.open || scan_step(&outcomes->scan, context, PART_CUTOVER, keep_if_late,
                                             outcomes) != TASK_WORKING;
}

bool outcomes_find(struct outcomes *outcomes, struct context *context, struct copy *copy,
                   int64_t fenced_ms)
{
    if (!outcomes->listed) {
        if (copy->metadata.rounds.completed == 0 ||
            !rounds_await(context, &copy->copier.sweeps, &outcomes->ticket)) {
            return false;
        }
        COPIER_FOREACH(queue, &copy->copier)
        {
            if (queue->swept_ms >= fenced_ms - CLOCK_MARGIN_MS) {
                queue_list_add(&outcomes->queues, queue);
            }
        }
        outcomes->flow.slots_max = PULLS_MAX;
        outcomes->listed = true;
    }
    while (outcomes->has_entry || queue_list_take(&outcomes->queues, &outcomes->entry)) {
        outcomes->has_entry = !read_queue(outcomes, context, copy, fenced_ms);
        if (outcomes->has_entry) {
            return false;
        }
        scan_close(&outcomes->scan);
    }
    return true;
}

/* True when the call has ended in a way that asking again would not change. */
static bool settles(struct call *call, struct context *context, struct draft *draft)
{
    if ((call->state == CALL_IDLE && part_rests(context, PART_CUTOVER)) ||
        !call_run(call, &context->master, draft)) {
        return false;
    }
    if (call->response == NULL || last_commit_marker_missed(call_code(call))) {
        problem_of_call(context, PART_CUTOVER, call, "confirm the source's last commits");
        return false;
    }
    return true;
}

static bool mark(struct outcomes *outcomes, struct context *context,
                 const struct last_commit *commit)
{
    struct draft draft;
    struct buf scratch = {0};
    draft_init(&draft, REQUEST_VIEW_MESSAGE_BY_ID);
    draft_text(&draft, "topic", slice_text(TOPIC_HALF));
    draft_number(&draft, "offset", commit->half_position);
    if (!settles(&outcomes->view, context, &draft)) {
        return false;
    }
    bool done = !last_commit_marker(commit, call_body(&outcomes->view), &draft.command, &scratch) ||
                settles(&outcomes->end, context, &draft);
    buf_close(&scratch);
    return done;
}

bool outcomes_mark(struct outcomes *outcomes, struct context *context)
{
    for (struct last_commits *left = &outcomes->commits; left->count > 0; left->count--) {
        if (!mark(outcomes, context, &left->at[left->count - 1])) {
            return false;
        }
        call_reset(&outcomes->view);
        call_reset(&outcomes->end);
    }
    return true;
}
