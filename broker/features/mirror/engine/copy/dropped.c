#include "broker/features/mirror/engine/copy/dropped.h"
#include "common/remoting/attributes/lite_names.h"

#include <inttypes.h>

enum { PERIOD_MS = 3000, TEXT_SIZE_ABOUT = 960, QUEUE_NAME_SIZE = 2 * NAME_MAX_SIZE + 16 };

enum finding { FINDING_AWAITED, FINDING_NONE, FINDING_NEW, FINDING_KNOWN };

static const char what[] = "compare the consumer offsets";

void dropped_close(struct dropped *dropped)
{
    call_reset(&dropped->page);
    call_reset(&dropped->needed);
    call_reset(&dropped->first);
    buf_close(&dropped->after);
    buf_close(&dropped->text);
    json_decref(dropped->groups);
    dropped->groups = NULL;
    dropped->judged = 0;
}

struct slice dropped_offset(const struct context *context)
{
    return json_get_text(context->notes, "dropped");
}

/* Returns the topic of an offset record as clients name it, which is the LMQ name for a lite
 * queue. */
static const char *topic_of(const struct mirror_record *own, char to[QUEUE_NAME_SIZE])
{
    const struct slice only = own->lite.size > 0 ? own->lite : own->topic;
    if (own->lite.size > 0 && own->topic.size > 0) {
        snprintf(to, QUEUE_NAME_SIZE, "%s$%.*s$%.*s", LMQ_PREFIX, SLICE_ARGS(own->topic),
                 SLICE_ARGS(own->lite));
    } else {
        snprintf(to, QUEUE_NAME_SIZE, "%.*s", SLICE_ARGS(only));
    }
    return to;
}

static enum finding publish(struct context *context, const char *text)
{
    if (slice_equals_text(dropped_offset(context), text)) {
        return FINDING_KNOWN;
    }
    json_object_set_new(context->notes, "dropped", json_string(text));
    notes_changed(context);
    return FINDING_NEW;
}

static bool is_named(const struct dropped *dropped, struct slice group)
{
    return json_object_getn(dropped->groups, (const char *)group.data, group.size) != NULL;
}

/* Adds a dropped offset to the operator's text. The text names every affected consumer group,
 * because the search cannot be repeated once the source is lost. */
static void note(struct dropped *dropped, const struct context *context,
                 const struct mirror_record *own)
{
    const char *broker = context->group->name.text;
    char topic[QUEUE_NAME_SIZE];
    if (dropped->groups == NULL) {
        dropped->groups = json_object();
        buf_printf(
            &dropped->text,
            "the source no longer has the consumer offset %" PRId64
            " of %.*s in queue %d of %s; to copy that consumer group again, run `raftmq migrate "
            "abort -b %s`, `raftmq group delete -b %s %.*s` and `raftmq migrate start -b %s`",
            own->offset, SLICE_ARGS(own->group), own->queue_id, topic_of(own, topic), broker,
            broker, SLICE_ARGS(own->group), broker);
    } else {
        buf_printf(&dropped->text, "%s %.*s",
                   json_object_size(dropped->groups) == 1 ? "; the same holds for" : ",",
                   SLICE_ARGS(own->group));
    }
    json_object_setn_new_nocheck(dropped->groups, (const char *)own->group.data, own->group.size,
                                 json_null());
}

static bool search(struct call *call, struct context *context, const struct mirror_record *own,
                   uint64_t time_ms, int64_t *offset)
{
    char topic[QUEUE_NAME_SIZE];
    struct draft draft;
    draft_init(&draft, REQUEST_SEARCH_OFFSET_BY_TIMESTAMP);
    draft_text(&draft, "topic", slice_text(topic_of(own, topic)));
    draft_number(&draft, "queueId", 0);
    draft_number(&draft, "timestamp", (int64_t)time_ms);
    if (!request_succeeds(context, PART_DROPPED, call, &context->master, &draft, what)) {
        return false;
    }
    *offset = field_number(call->response, "offset");
    return true;
}

/* Decides whether a lite queue's offset that the source lacks is a loss. Offsets are deleted
 * whenever their lite queue expires, so it is one only if the source still has a message that the
 * offset has passed. The comparison uses times, because offsets differ between the sides. */
static enum finding judge_lite(struct dropped *dropped, struct context *context,
                               const struct mirror_record *own)
{
    int64_t needed = 0;
    int64_t first = 0;
    if (!search(&dropped->needed, context, own, own->time_ms, &needed) ||
        (needed > 0 && !search(&dropped->first, context, own, 0, &first))) {
        return FINDING_AWAITED;
    }
    return needed > first ? FINDING_NEW : FINDING_NONE;
}

/* Checks the next page of local offsets against the source's. Returns true when dropped->text holds
 * all findings. */
static bool look(struct dropped *dropped, struct context *context, const struct offsets *offsets,
                 const struct copier *copier)
{
    struct mirror_record own;
    struct draft draft;
    if (census_is_full(&offsets->places)) {
        buf_clear(&dropped->text);
        buf_put_text(&dropped->text,
                     "the source has too many consumer offsets to find those that it has dropped; "
                     "delete unused consumer groups there, or copy it with `raftmq migrate start "
                     "--standby`");
        return true;
    }
    draft_init(&draft, REQUEST_RAFTMQ_MIRROR_PENDING);
    draft_text(&draft, "kind", slice_text("offsets"));
    draft_after(&draft, &dropped->page, &dropped->after);
    if (!request_succeeds(context, PART_DROPPED, &dropped->page, &context->home, &draft, what)) {
        return false;
    }
    const struct slice page = call_body(&dropped->page);
    for (struct slice rest = slice_from(page, dropped->judged);
         mirror_record_next(&rest, &own) == STATUS_OK; dropped->judged = page.size - rest.size) {
        enum finding finding = FINDING_NONE;
        bool lacks = own.kind == MIRROR_OFFSET && !is_named(dropped, own.group) &&
                     offsets_source_lacks(offsets, &own);
        if (lacks && own.lite.size > 0) {
            finding = judge_lite(dropped, context, &own);
        } else if (lacks && copier_find(copier, own.topic, own.queue_id) != NULL) {
            finding = FINDING_NEW;
        }
        if (finding == FINDING_AWAITED) {
            return false;
        }
        if (finding == FINDING_NEW && dropped->text.size > TEXT_SIZE_ABOUT) {
            buf_put_text(&dropped->text, ", and more consumer groups");
            return true;
        }
        if (finding == FINDING_NEW) {
            note(dropped, context, &own);
        }
        call_reset(&dropped->needed);
        call_reset(&dropped->first);
    }
    dropped->judged = 0;
    context->again = true;
    return !call_turn_page(&dropped->page, &dropped->after);
}

static void end_look(struct dropped *dropped, struct context *context)
{
    enum finding finding =
        dropped->text.size == 0 ? FINDING_NONE : publish(context, buf_text(&dropped->text));
    dropped_close(dropped);
    problem_clear(context, PART_DROPPED);
    if (finding == FINDING_NEW && dropped->looked == DROPPED_LOOKING) {
        dropped->state = DROPPED_AWAITING_METADATA;
        return;
    }
    if (finding == FINDING_NONE && json_object_del(context->notes, "dropped") == 0) {
        notes_changed(context);
    }
    dropped->state = DROPPED_IDLE;
    rounds_end(context, &dropped->rounds, PERIOD_MS);
}

static void conclude(struct dropped *dropped, struct context *context)
{
    const struct slice known = dropped_offset(context);
    buf_text(&dropped->text);
    text_make_printable((char *)dropped->text.data);
    dropped->looked = dropped->state;
    if (!context->apache && known.size > 0 && !slice_equals(known, buf_slice(&dropped->text))) {
        dropped->state = DROPPED_AWAITING_LIFE;
        context->again = true;
    } else {
        end_look(dropped, context);
    }
}

void dropped_step(struct dropped *dropped, struct context *context, struct metadata *metadata,
                  struct offsets *offsets, const struct copier *copier, struct rounds *life)
{
    if (dropped->state == DROPPED_IDLE && rounds_begin(context, &dropped->rounds)) {
        dropped->state = DROPPED_LOOKING;
    }
    if (dropped->state == DROPPED_AWAITING_METADATA &&
        rounds_await(context, &metadata->rounds, &dropped->ticket)) {
        dropped->state = DROPPED_AWAITING_OFFSETS;
    }
    if (dropped->state == DROPPED_AWAITING_OFFSETS &&
        rounds_await(context, &offsets->rounds, &dropped->ticket)) {
        dropped->state = DROPPED_LOOKING_AGAIN;
    }
    if (dropped->state == DROPPED_AWAITING_LIFE && rounds_await(context, life, &dropped->ticket)) {
        end_look(dropped, context);
    }
    bool looks = dropped->state == DROPPED_LOOKING || dropped->state == DROPPED_LOOKING_AGAIN;
    if (looks && look(dropped, context, offsets, copier)) {
        conclude(dropped, context);
    }
}
