#include "broker/mirror/cutover/outcomes.h"
#include "common/remoting/names.h"
#include "common/remoting/properties.h"

enum { PULLS_MAX = 16 };

void outcomes_close(struct outcomes *outcomes)
{
    scan_close(&outcomes->scan);
    call_reset(&outcomes->view);
    call_reset(&outcomes->end);
    queue_list_close(&outcomes->queues);
    *outcomes = (struct outcomes){0};
}

static void keep_if_late(void *argument, const struct message *message)
{
    struct outcomes *outcomes = argument;
    if ((message->sys_flag & SYS_FLAG_TRANSACTION_MASK) != SYS_FLAG_COMMIT) {
        return;
    }
    struct last_commit *place = &outcomes->commits[0];
    for (size_t i = 1; i < outcomes->count; i++) {
        place = outcomes->commits[i].position < place->position ? &outcomes->commits[i] : place;
    }
    if (outcomes->count < LAST_COMMITS) {
        place = &outcomes->commits[outcomes->count++];
    } else if (place->position > message->physical_offset) {
        return;
    }
    *place = (struct last_commit){message->physical_offset, message->prepared_offset,
                                  waiting_id_of(*message, message->topic, message->queue_id, 0)};
}

bool outcomes_find(struct outcomes *outcomes, struct context *context, struct copy *copy,
                   int64_t since_ms)
{
    struct queue_entry entry;
    if (!outcomes->listed) {
        if (copy->metadata.rounds.completed == 0 ||
            !rounds_await(context, &copy->copier.sweeps, &outcomes->ticket)) {
            return false;
        }
        COPIER_FOREACH(queue, &copy->copier)
        {
            if (queue->swept_ms >= since_ms) {
                queue_list_add(&outcomes->queues, queue);
            }
        }
        outcomes->flow.slots_max = PULLS_MAX;
        outcomes->listed = true;
    }
    while (outcomes->scan.open || queue_list_take(&outcomes->queues, &entry)) {
        const struct copy_queue *queue =
            outcomes->scan.open
                ? NULL
                : copier_find(&copy->copier, name_slice(&entry.topic), entry.queue_id);
        if (queue != NULL) {
            scan_open(&outcomes->scan, &context->master_bulk, &outcomes->flow, queue->reader.topic,
                      entry.queue_id,
                      queue->swept_end > LAST_COMMITS ? queue->swept_end - LAST_COMMITS : 0,
                      queue->swept_end);
        }
        if (outcomes->scan.open && scan_step(&outcomes->scan, context, PART_CUTOVER, keep_if_late,
                                             outcomes) == TASK_WORKING) {
            return false;
        }
        scan_close(&outcomes->scan);
    }
    return true;
}

/* A retry or a forwarded copy has the flag of a commit too, and may name any position. */
static bool is_half_of(const struct message *half, const struct last_commit *commit)
{
    const struct waiting_id identity = waiting_id_in_transit(half, 0);
    return slice_equals_text(half->topic, TOPIC_HALF) &&
           half->physical_offset == commit->half_position &&
           memcmp(&identity, &commit->identity, sizeof identity) == 0;
}

/* True when the call has ended in a way that asking again would not change. */
static bool settles(struct call *call, struct context *context, struct draft *draft)
{
    if ((call->state == CALL_IDLE && part_rests(context, PART_CUTOVER)) ||
        !call_run(call, &context->master, draft)) {
        return false;
    }
    if (call->response == NULL || call_code(call) == RESPONSE_SYSTEM_BUSY) {
        problem_of_call(context, PART_CUTOVER, call, "confirm the source's last commits");
        return false;
    }
    return true;
}

static bool mark(struct outcomes *outcomes, struct context *context,
                 const struct last_commit *commit)
{
    struct draft draft;
    struct message half;
    size_t size;
    draft_init(&draft, REQUEST_VIEW_MESSAGE_BY_ID);
    draft_text(&draft, "topic", slice_text(TOPIC_HALF));
    draft_number(&draft, "offset", commit->half_position);
    if (!settles(&outcomes->view, context, &draft)) {
        return false;
    }
    if (message_decode(call_body(&outcomes->view), &half, &size) != STATUS_OK ||
        !is_half_of(&half, commit)) {
        return true;
    }
    draft_init(&draft, REQUEST_END_TRANSACTION);
    draft_text(&draft, "topic", property_text(&half, PROPERTY_REAL_TOPIC));
    draft_text(&draft, "producerGroup", property_text(&half, PROPERTY_PRODUCER_GROUP));
    draft_text(&draft, "msgId", property_text(&half, PROPERTY_UNIQUE_KEY));
    draft_number(&draft, "commitLogOffset", half.physical_offset);
    draft_number(&draft, "tranStateTableOffset", half.queue_offset);
    draft_number(&draft, "commitOrRollback", SYS_FLAG_ROLLBACK);
    draft_flag(&draft, "fromTransactionCheck", true); // Or a half message's immunity may reject it.
    return settles(&outcomes->end, context, &draft);
}

bool outcomes_mark(struct outcomes *outcomes, struct context *context)
{
    for (; outcomes->count > 0; outcomes->count--) {
        if (!mark(outcomes, context, &outcomes->commits[outcomes->count - 1])) {
            return false;
        }
        call_reset(&outcomes->view);
        call_reset(&outcomes->end);
    }
    return true;
}
