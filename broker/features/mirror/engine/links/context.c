#include "broker/features/mirror/engine/links/context.h"
#include "common/base/min_max.h"

#include <stdarg.h>

enum { LOG_PERIOD_MS = 30000, SLOW_ROUND_FACTOR = 4, SLOW_ROUND_REST_MAX_MS = 30000 };

void problem_set(struct context *context, enum copy_part part, const char *format, ...)
{
    struct problem *problem = &context->problems[part];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(problem->text, sizeof problem->text, format, arguments);
    va_end(arguments);
    text_make_printable(problem->text);
    problem->retry_ms = context->now_ms + RETRY_MS;
    if (problem->logged_ms == 0 || context->now_ms >= problem->logged_ms + LOG_PERIOD_MS) {
        problem->logged_ms = context->now_ms;
        log_warn(context->ports->log, "the mirror has a problem", "group=%s; %s",
                 context->group->name.text, problem->text);
    }
}

void problem_of_call(struct context *context, enum copy_part part, struct call *call,
                     const char *what)
{
    char why[CALL_WHY_SIZE];
    problem_set(context, part, "cannot %s: %s", what, call_why(call, why));
    call_reset(call);
}

void problem_clear(struct context *context, enum copy_part part)
{
    context->problems[part].text[0] = '\0';
}

bool part_rests(const struct context *context, enum copy_part part)
{
    return context->now_ms < context->problems[part].retry_ms;
}

enum task task_fail(struct context *context, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(context->failure, sizeof context->failure, format, arguments);
    va_end(arguments);
    text_make_printable(context->failure);
    return TASK_FAILED;
}

bool request_succeeds(struct context *context, enum copy_part part, struct call *call,
                      struct peer *peer, struct draft *draft, const char *what)
{
    if ((call->state == CALL_IDLE && part_rests(context, part)) || !call_run(call, peer, draft)) {
        return false;
    }
    if (!call_ok(call)) {
        problem_of_call(context, part, call, what);
        return false;
    }
    return true;
}

void notes_changed(struct context *context)
{
    context->notes_version++;
    context->again = true;
}

bool rounds_begin(struct context *context, struct rounds *rounds)
{
    if (rounds->wanted <= rounds->completed && context->now_ms < rounds->due_ms) {
        return false;
    }
    rounds->begun++;
    rounds->begun_ms = context->now_ms;
    return true;
}

void rounds_end(struct context *context, struct rounds *rounds, uint64_t period_ms)
{
    uint64_t rest_ms = SLOW_ROUND_FACTOR * (context->now_ms - rounds->begun_ms);
    rest_ms = u64_min(rest_ms, SLOW_ROUND_REST_MAX_MS);
    rounds->completed = rounds->begun;
    rounds->due_ms =
        period_ms == UINT64_MAX ? UINT64_MAX : context->now_ms + u64_max(rest_ms, period_ms);
    context->again = true;
}

bool rounds_await(struct context *context, struct rounds *rounds, uint64_t *ticket)
{
    if (*ticket == 0) {
        *ticket = rounds->wanted = rounds->begun + 1;
        context->again = true;
    }
    if (rounds->completed < *ticket) {
        return false;
    }
    *ticket = 0;
    return true;
}

struct slice text_split(struct slice *rest, char separator)
{
    const uint8_t *at = rest->size == 0 ? NULL : memchr(rest->data, separator, rest->size);
    struct slice piece = slice_of(rest->data, at == NULL ? rest->size : (size_t)(at - rest->data));
    *rest = slice_from(*rest, piece.size + (at != NULL));
    return piece;
}

void text_make_printable(char *text)
{
    for (char *at = text; *at != '\0'; at++) {
        if (*at < ' ' || *at > '~') {
            *at = '?';
        }
    }
}

static int append(const char *text, size_t size, void *out)
{
    buf_put(out, text, size);
    return 0;
}

void json_append(const json_t *json, struct buf *out)
{
    int failed =
        json_dump_callback(json, append, out, JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY);
    ASSERT(failed == 0);
}
