/* It reads queue indexes, because a pull needs a readable topic and would bring the last bodies of
 * every queue. */
#include "admin/migrate/markers.h"

#include "admin/format/output.h"
#include "common/base/decimal.h"
#include "common/remoting/codes.h"
#include "common/remoting/names.h"
#include "common/remoting/response_status.h"

#include <stdlib.h>

/* Only commits, retries and due delays are stored after sends have ended. */
enum { TAIL_MAX = 16 * LAST_COMMITS };

static const char what[] = "its last commits";

struct place {
    int64_t position;
    const char *topic; /* Borrows from the survey. */
};

/* The last messages of the commit log, the newest first. */
struct tail {
    size_t count;
    struct place at[TAIL_MAX + 1];
};

static void tail_offer(struct tail *tail, struct place place)
{
    size_t at = tail->count;
    for (; at > 0 && tail->at[at - 1].position < place.position; at--) {
        tail->at[at] = tail->at[at - 1];
    }
    tail->at[at] = place;
    tail->count += tail->count < TAIL_MAX;
}

/* A response ends with its index file, and has no body if that has expired. */
static bool read_index(struct survey *survey, const char *topic, size_t queue_id, int64_t *offset,
                       struct tail *tail)
{
    struct command request;
    struct cli_reply reply = {0};
    struct buf numbers = {0};
    buf_reserve(&numbers, 4 * (size_t)DECIMAL_SIZE_MAX);
    command_init_request(&request, REQUEST_QUERY_CONSUME_QUEUE, 1);
    command_add(&request, "topic", slice_text(topic));
    command_add_i64(&request, "queueId", (int64_t)queue_id, &numbers);
    command_add_i64(&request, "index", *offset, &numbers);
    command_add_i64(&request, "count", LAST_COMMITS, &numbers);
    bool known = survey_ask(survey, what, &request, &reply);
    json_t *body = known ? json_parse(reply.command.body) : NULL;
    const json_t *entries = json_object_get(body, "queueData");
    size_t count = 0;
    known = known && (json_is_object(body) || reply.command.body.size == 0 ||
                      survey_note(survey, what, &reply));
    for (; count < json_array_size(entries) && count < LAST_COMMITS; count++) {
        int64_t position = json_member_number(json_array_get(entries, count), "physicOffset");
        tail_offer(tail, (struct place){position, topic});
    }
    *offset += count > 0 ? (int64_t)count : 1;
    json_decref(body);
    cli_reply_close(&reply);
    buf_close(&numbers);
    return known;
}

static bool read_tail(struct survey *survey, struct tail *tail)
{
    const char *topic;
    json_t *queues;
    json_object_foreach(survey->queues, topic, queues)
    {
        for (size_t id = 0; id < json_array_size(queues); id++) {
            int64_t first = queue_first(json_array_get(queues, id));
            int64_t next = queue_next(json_array_get(queues, id));
            int64_t offset = next - first > LAST_COMMITS ? next - LAST_COMMITS : first;
            while (offset < next) {
                if (!read_index(survey, topic, id, &offset, tail)) {
                    return false;
                }
            }
        }
    }
    return true;
}

/* The reply has no body if the message has expired. */
static bool view(struct survey *survey, struct place place, struct cli_reply *reply)
{
    struct command request;
    char number[DECIMAL_SIZE_MAX];
    command_init_request(&request, REQUEST_VIEW_MESSAGE_BY_ID, 1);
    command_add(&request, "topic", slice_text(place.topic));
    command_add(&request, "offset", slice_of(number, decimal_format(place.position, number)));
    return survey_call(survey, what, &request, reply) &&
           (reply->command.code == RESPONSE_SUCCESS || response_lacks_position(&reply->command) ||
            survey_note(survey, what, reply));
}

bool markers_find(struct survey *survey, struct last_commits *commits)
{
    struct tail *tail = mem_zalloc(sizeof *tail);
    struct cli_reply reply = {0};
    struct message message;
    size_t size;
    json_object_clear(survey->troubles);
    survey_read(survey, SURVEY_METADATA | SURVEY_QUEUES);
    bool known = read_tail(survey, tail);
    for (size_t i = 0; known && i < tail->count && commits->count < LAST_COMMITS; i++) {
        known = view(survey, tail->at[i], &reply);
        if (known && message_decode(reply.command.body, &message, &size) == STATUS_OK) {
            last_commits_offer(commits, &message);
        }
    }
    cli_reply_close(&reply);
    free(tail);
    return json_object_size(survey->troubles) == 0;
}

bool markers_write(struct survey *survey, const struct last_commits *commits)
{
    bool written = true;
    for (size_t i = 0; written && i < commits->count; i++) {
        struct cli_reply half = {0};
        struct cli_reply reply = {0};
        struct buf scratch = {0};
        struct command request;
        written = view(survey, (struct place){commits->at[i].half_position, TOPIC_HALF}, &half);
        if (written && last_commit_marker(&commits->at[i], half.command.body, &request, &scratch)) {
            written = survey_call(survey, what, &request, &reply) &&
                      (!last_commit_marker_missed(reply.command.code) ||
                       survey_note(survey, what, &reply));
        }
        buf_close(&scratch);
        cli_reply_close(&reply);
        cli_reply_close(&half);
    }
    return written;
}
