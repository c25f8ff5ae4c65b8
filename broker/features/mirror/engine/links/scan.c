#include "broker/features/mirror/engine/links/scan.h"

#include <inttypes.h>

void scan_open(struct scan *scan, struct peer *peer, struct flow *flow, struct slice topic,
               int32_t queue_id, int64_t from, int64_t limit)
{
    ASSERT(!scan->open);
    *scan = (struct scan){.open = true, .limit = limit};
    bool fits = name_set(&scan->topic, topic);
    ASSERT(fits);
    reader_init(&scan->reader, peer, flow, name_slice(&scan->topic), queue_id);
    reader_seek(&scan->reader, from);
}

void scan_close(struct scan *scan)
{
    if (scan->open) {
        reader_seek(&scan->reader, 0);
        scan->open = false;
    }
}

enum task scan_step(struct scan *scan, struct context *context, enum copy_part part,
                    scan_visit *visit, void *argument)
{
    struct reader *reader = &scan->reader;
    char why[CALL_WHY_SIZE];
    while (reader->next < scan->limit && !part_rests(context, part)) {
        struct slice messages;
        struct message message;
        enum reading reading = reader_take(reader, &messages);
        switch (reading == READ_FAILED && reader->at_end ? READ_BEYOND : reading) {
        case READ_WAITING:
            reader_ask(reader, scan->limit);
            return TASK_WORKING;
        case READ_DATA:
            while (messages_next(&messages, &message)) {
                visit(argument, &message);
            }
            break;
        case READ_MOVED:
            scan->moved = true;
            reader_seek(reader, reader->first);
            break;
        case READ_BEYOND:
            return task_fail(context, "queue %d of %s has shrunk to %" PRId64, reader->queue_id,
                             scan->topic.text, reader->end);
        case READ_FAILED:
            problem_set(context, part, "cannot read queue %d of %s at offset %" PRId64 ": %s",
                        reader->queue_id, scan->topic.text, reader->next,
                        call_why(&reader->failed, why));
            break;
        }
    }
    return reader->next >= scan->limit ? TASK_DONE : TASK_WORKING;
}

bool scan_search(struct context *context, enum copy_part part, struct call *call, struct peer *peer,
                 struct slice topic, int32_t queue_id, int64_t time_ms, int64_t *offset)
{
    static const char what[] = "find an offset by its time";
    struct draft draft;
    draft_init(&draft, REQUEST_SEARCH_OFFSET_BY_TIMESTAMP);
    draft_text(&draft, "topic", topic);
    draft_number(&draft, "queueId", queue_id);
    draft_number(&draft, "timestamp", time_ms);
    if (!request_succeeds(context, part, call, peer, &draft, what)) {
        return false;
    }
    if (!call_number(call, "offset", offset)) {
        problem_of_call(context, part, call, what);
        return false;
    }
    call_reset(call);
    *offset -= *offset > 0; // Go back by one, since Apache may round to the nearest message.
    return true;
}
