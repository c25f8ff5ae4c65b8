#include "admin/cluster/messages/fate.h"

#include "admin/format/output.h"
#include "broker/filter/sql_filter.h"
#include "common/base/buf.h"
#include "common/remoting/names.h"
#include "common/remoting/properties.h"
#include "common/remoting/subscription.h"

#include <stdarg.h>
#include <time.h>

const char *fate_name(enum fate fate)
{
    static const char *const names[FATES] = {[FATE_FINISHED] = "finished",
                                             [FATE_IN_FLIGHT] = "in flight",
                                             [FATE_RETRYING] = "retrying",
                                             [FATE_WAITING] = "waiting",
                                             [FATE_DELAYED] = "delayed",
                                             [FATE_UNKNOWN] = "unknown",
                                             [FATE_UNDECIDED] = "undecided",
                                             [FATE_DEAD_LETTER] = "dead letter",
                                             [FATE_GIVEN_UP] = "given up",
                                             [FATE_NOT_WANTED] = "not wanted",
                                             [FATE_DELETED] = "deleted unfinished",
                                             [FATE_ROLLED_BACK] = "rolled back",
                                             [FATE_NEVER_STORED] = "never stored"};
    return names[fate];
}

bool verdict_is_under_way(const struct verdict *verdict)
{
    return (verdict->fate >= FATE_IN_FLIGHT && verdict->fate <= FATE_DELAYED) ||
           (verdict->fate == FATE_UNDECIDED && verdict->remedy == REMEDY_NONE);
}

PRINTF_LIKE(2, 3)
static struct verdict say(enum fate fate, const char *format, ...)
{
    struct verdict verdict = {.fate = fate};
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(verdict.detail, sizeof verdict.detail, format, arguments);
    va_end(arguments);
    return verdict;
}

static bool has(const json_t *object, const char *key)
{
    return json_is_true(json_object_get(object, key));
}

static bool is(const json_t *object, const char *key, const char *word)
{
    return strcmp(json_member_word(object, key), word) == 0;
}

struct moment {
    char text[32];
};

static struct moment moment(int64_t time_ms)
{
    struct moment result = {""};
    struct tm parts;
    if (gmtime_r(&(time_t){time_ms / 1000}, &parts) != NULL) {
        (void)strftime(result.text, sizeof result.text, "%Y-%m-%dT%H:%M:%SZ", &parts);
    }
    return result;
}

/* --- Filters ------------------------------------------------------------------------------ */

bool filter_excludes(bool sql, const char *expression, const json_t *message)
{
    if (!sql) {
        return !subscription_matches(slice_text(expression),
                                     slice_text(json_member_word(message, "tag")));
    }
    struct sql_filter *filter = NULL;
    struct sql_trouble trouble;
    struct buf properties = {0};
    const char *name;
    json_t *value;
    json_object_foreach(json_object_get(message, "properties"), name, value)
    {
        buf_printf(&properties, "%s\1%s\2", name, json_string_value(value));
    }
    bool excludes = sql_filter_compile(slice_text(expression), &filter, &trouble) == STATUS_OK &&
                    !sql_filter_matches(filter, buf_slice(&properties));
    sql_filter_free(filter);
    buf_close(&properties);
    return excludes;
}

enum { KEPT = 1, DROPPED = 2 };

/* What the filters that the group has used since `time_ms` do with the message; both if they
 * disagree or one is unknown. */
static unsigned filtering(const struct stored_copy *copy, int64_t time_ms)
{
    const json_t *filters = json_object_get(copy->trail, "filters");
    unsigned found =
        json_member_number(copy->trail, "filtersForgottenUntil") >= time_ms ? KEPT | DROPPED : 0;
    for (size_t i = 0; i < json_array_size(filters); i++) {
        const json_t *filter = json_array_get(filters, i);
        const char *expression = json_member_word(filter, "expression");
        if (i == 0 || json_member_number(filter, "until") >= time_ms) {
            found |= expression[0] == '\0' ? KEPT | DROPPED
                     : filter_excludes(has(filter, "sql"), expression, copy->message) ? DROPPED
                                                                                      : KEPT;
        }
    }
    return found;
}

static struct verdict of_filtered(const struct stored_copy *copy)
{
    const json_t *present = json_array_get(json_object_get(copy->trail, "filters"), 0);
    return say(FATE_NOT_WANTED, "the group's filter excludes it: %.200s",
               json_member_word(present, "expression"));
}

/* --- One stored copy ---------------------------------------------------------------------- */

static const json_t *gap_of(const struct stored_copy *copy)
{
    const json_t *gaps = json_object_get(copy->queue, "gaps");
    json_int_t offset = json_member_number(copy->message, "offset");
    for (size_t i = 0; i < json_array_size(gaps); i++) {
        const json_t *gap = json_array_get(gaps, i);
        if (json_member_number(gap, "from") <= offset && offset < json_member_number(gap, "to")) {
            return gap;
        }
    }
    return NULL;
}

static const char *user_of(const json_t *gap)
{
    return is(gap, "user", "") ? "anonymous" : json_member_word(gap, "user");
}

static struct verdict of_ahead(const struct stored_copy *copy)
{
    if (has(copy->message, "deleted")) {
        return say(FATE_DELETED, "retention deleted it before the group had finished it");
    }
    if (filtering(copy, INT64_MAX) == DROPPED) {
        return of_filtered(copy);
    }
    if (!has(copy->trail, "connected")) {
        return say(FATE_WAITING, "no consumer of the group is connected");
    }
    return json_member_number(copy->queue, "pulled") > json_member_number(copy->message, "offset")
               ? say(FATE_IN_FLIGHT, "a consumer has fetched it, and has not committed it yet")
               : say(FATE_WAITING, "the group has not reached it yet");
}

static struct verdict of_passed(const struct stored_copy *copy, const json_t *gap)
{
    unsigned filtered = filtering(copy, json_member_number(copy->message, "storeTime"));
    if (has(copy->message, "deleted")) {
        return say(FATE_UNKNOWN, "retention has deleted it");
    }
    if (json_member_number(copy->queue, "reached") < 0 || is(gap, "kind", "unknown")) {
        return say(FATE_UNKNOWN, "the group is past it, but skips of that time are not known");
    }
    if (filtered == DROPPED) {
        return of_filtered(copy);
    }
    if (is(gap, "kind", "givenUp")) {
        return say(FATE_GIVEN_UP, "a skip or reset passed it at %s (user %s)",
                   moment(json_member_number(gap, "time")).text, user_of(gap));
    }
    if (gap != NULL) {
        return say(FATE_NOT_WANTED, "the group began to read after it");
    }
    return filtered == (KEPT | DROPPED)
               ? say(FATE_UNKNOWN, "the group is past it, but its filter of that time is not known")
               : say(FATE_FINISHED, "the group has consumed it");
}

static struct verdict of_queued(const struct stored_copy *copy)
{
    json_int_t offset = json_member_number(copy->message, "offset");
    json_int_t committed = json_member_number(copy->queue, "offset");
    long long deliveries = json_member_number(copy->queue, "deliveries");
    const json_t *gap = gap_of(copy);
    if (deliveries > 0) {
        return has(copy->queue, "held")
                   ? say(FATE_IN_FLIGHT, "delivery %lld is not acknowledged yet", deliveries)
                   : say(FATE_RETRYING, "delivery %lld was not acknowledged in time", deliveries);
    }
    if (has(copy->trail, "untracked")) {
        return say(FATE_UNKNOWN, "the group's consumers keep their own offsets");
    }
    if (committed < 0 &&
        json_object_get(json_object_get(copy->message, "properties"), PROPERTY_LITE_TOPIC)) {
        return say(FATE_UNKNOWN, "skips in a lite topic are not known");
    }
    if (offset < committed || (committed < 0 && is(gap, "kind", "before"))) {
        return of_passed(copy, gap);
    }
    if (committed < 0 && !has(copy->trail, "subscribes")) {
        return say(FATE_UNKNOWN, "the group does not subscribe to the topic");
    }
    return of_ahead(copy);
}

static struct verdict of_letter(const struct stored_copy *letter)
{
    const json_t *gap = gap_of(letter);
    if (gap != NULL) {
        return say(FATE_GIVEN_UP, "its dead letter was discarded at %s (user %s)",
                   moment(json_member_number(gap, "time")).text, user_of(gap));
    }
    if (json_member_number(letter->message, "offset") >=
        json_member_number(letter->queue, "offset")) {
        return say(FATE_DEAD_LETTER, "every delivery has failed, the last at %s",
                   moment(json_member_number(letter->message, "storeTime")).text);
    }
    return is(letter->trail, "handler", "")
               ? say(FATE_GIVEN_UP, "its dead letter was settled; when and by whom is not known")
               : say(FATE_FINISHED, "the handler %s has consumed its dead letter",
                     json_member_word(letter->trail, "handler"));
}

static struct verdict of_retry(const struct stored_copy *retry)
{
    long long failures = json_member_number(retry->message, "reconsumeTimes");
    if (json_object_get(retry->message, "dueTime") != NULL) {
        return say(FATE_RETRYING, "retry %lld is due at %s", failures,
                   moment(json_member_number(retry->message, "dueTime")).text);
    }
    // A consumer's filter is for the original. It gets whatever its retry topic has.
    json_t *trail =
        json_pack("{s:b,s:b,s:b}", "subscribes", true, "connected", has(retry->trail, "connected"),
                  "untracked", has(retry->trail, "untracked"));
    struct verdict verdict = of_queued(&(struct stored_copy){retry->message, trail, retry->queue});
    json_decref(trail);
    if (verdict.fate == FATE_FINISHED) {
        return failures == 0
                   ? say(FATE_FINISHED, "the group has consumed an operator's copy")
                   : say(FATE_FINISHED, "the group has consumed it on retry %lld", failures);
    }
    verdict.fate = verdict.fate == FATE_WAITING ? FATE_RETRYING : verdict.fate;
    return verdict;
}

/* --- A message with its copies ------------------------------------------------------------ */

static bool is_letter(const struct stored_copy *copy)
{
    return topic_is_dead_letter(slice_text(json_member_word(copy->message, "topic")));
}

static json_int_t time_of(const struct stored_copy *copy)
{
    return json_member_number(copy->message, "storeTime");
}

/* A replay or a resend begins a series of retries, which a dead letter ends. That order holds even
 * if the clocks of two broker groups differ. Returns NULL if there is no copy. */
static const struct stored_copy *latest_copy(const struct fate_facts *facts)
{
    const struct stored_copy *end = facts->copies + facts->copy_count;
    const struct stored_copy *latest = NULL;
    json_int_t series_ms = 0;
    for (const struct stored_copy *copy = facts->copies; copy != end; copy++) {
        if (!is_letter(copy) && json_member_number(copy->message, "reconsumeTimes") == 0 &&
            time_of(copy) > series_ms) {
            series_ms = time_of(copy);
        }
    }
    for (const struct stored_copy *copy = facts->copies; copy != end; copy++) {
        if (time_of(copy) >= series_ms && (latest == NULL || (is_letter(copy) == is_letter(latest)
                                                                  ? time_of(copy) > time_of(latest)
                                                                  : is_letter(copy)))) {
            latest = copy;
        }
    }
    return latest;
}

static struct verdict of_message(const struct fate_facts *facts)
{
    const json_t *message = facts->original.message;
    if (json_object_get(message, "dueTime") != NULL) {
        return say(FATE_DELAYED, "it is due at %s",
                   moment(json_member_number(message, "dueTime")).text);
    }
    const struct stored_copy *latest = facts->copy_count == 0 ? NULL : latest_copy(facts);
    const struct stored_copy *deciding = latest == NULL ? &facts->original : latest;
    struct verdict verdict =
        deciding->queue == NULL && !json_object_get(deciding->message, "dueTime")
            ? say(FATE_UNKNOWN, "the group's progress there was not read")
        : latest == NULL    ? of_queued(deciding)
        : is_letter(latest) ? of_letter(latest)
                            : of_retry(latest);
    bool is_over = verdict.fate == FATE_FINISHED || verdict.fate == FATE_GIVEN_UP;
    if (is_over && time_of(deciding) <= facts->deleted_until_ms) {
        verdict = say(FATE_UNKNOWN, "retries or dead letters of that time have been deleted");
    }
    verdict.remedy = verdict.fate == FATE_DEAD_LETTER ? REMEDY_REPLAY
                     : verdict.fate == FATE_GIVEN_UP || verdict.fate == FATE_NOT_WANTED
                         ? REMEDY_RESEND
                         : REMEDY_NONE;
    message = verdict.remedy == REMEDY_REPLAY ? deciding->message : message;
    (void)snprintf(verdict.subject, sizeof verdict.subject, "%s:%lld:%lld",
                   json_member_word(message, "broker"),
                   (long long)json_member_number(message, "queue"),
                   (long long)json_member_number(message, "offset"));
    return verdict;
}

static struct verdict of_transaction(const json_t *transaction)
{
    const char *why = json_member_word(transaction, "why");
    struct verdict verdict = say(FATE_UNDECIDED, "%s", why);
    if (is(transaction, "state", "rolledback")) {
        verdict = say(FATE_ROLLED_BACK, "%s",
                      strcmp(why, "rolled back") == 0 ? "rolled back by its sender" : why);
        bool is_lost = is(transaction, "contradiction", "lost");
        verdict.remedy =
            has(transaction, "resendable") || (is_lost && has(transaction, "contradictionOpen"))
                ? REMEDY_TXN_RESEND
                : REMEDY_NONE;
    } else if (is(transaction, "state", "expired")) {
        verdict.remedy = REMEDY_TXN_COMMIT;
    }
    (void)snprintf(verdict.subject, sizeof verdict.subject, "%s",
                   json_member_word(transaction, "id"));
    return verdict;
}

static struct verdict of_nothing(const struct fate_facts *facts)
{
    return facts->deleted_until_ms > 0 && facts->since_ms <= facts->deleted_until_ms
               ? say(FATE_UNKNOWN,
                     "it was not found, but messages from before %s have been deleted",
                     moment(facts->deleted_until_ms + 1000).text)
               : say(FATE_NEVER_STORED,
                     "no message has it; its send failed, or its sender rolled it back");
}

struct verdict fate_judge(const struct fate_facts *facts)
{
    struct verdict verdict = facts->original.message != NULL ? of_message(facts)
                             : facts->transaction != NULL    ? of_transaction(facts->transaction)
                                                             : of_nothing(facts);
    // What is under way needs nobody, whatever else there may be.
    return facts->trouble == NULL || verdict_is_under_way(&verdict)
               ? verdict
               : say(FATE_UNKNOWN, "%s", facts->trouble);
}
