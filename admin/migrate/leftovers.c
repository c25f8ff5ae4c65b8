#include "admin/migrate/leftovers.h"

#include "admin/format/output.h"
#include "admin/migrate/pending.h"
#include "admin/migrate/writes.h"
#include "common/remoting/names.h"

static int64_t add_lag(json_t *lags, const struct survey *survey, struct slice group,
                       const char *topic, const json_t *pair)
{
    int64_t unread = survey_lag(survey, topic, pair);
    if (unread > 0) {
        json_array_append_new(
            lags, json_pack("{s:o, s:o, s:o, s:I}", "broker", json_slice(survey->broker->name),
                            "group", json_slice(group), "topic", json_slice(slice_text(topic)),
                            "unread", (json_int_t)unread));
    }
    return unread;
}

static void count_queues(const struct survey *survey, json_t *lags, json_t *row)
{
    json_t *consumed = json_object();
    struct name topic;
    struct name group;
    int64_t unread = 0;
    int64_t unconsumed = 0;
    uint64_t stored = 0;
    const char *key;
    json_t *value;
    json_object_foreach(survey->offsets, key, value)
    {
        if (survey_split_pair(survey, key, &topic, &group)) {
            unread += add_lag(lags, survey, name_slice(&group), topic.text, value);
            json_object_set_new(consumed, topic.text, json_true());
        }
    }
    json_object_foreach(survey->queues, key, value)
    {
        // Messages in a retry topic count as unread even before its consumer group commits a first
        // offset.
        if (json_object_get(consumed, key) == NULL && topic_is_retry(slice_text(key))) {
            unread += add_lag(lags, survey, topic_group(slice_text(key)), key, NULL);
        } else if (json_object_get(consumed, key) == NULL) {
            unconsumed += survey_messages(survey, key);
        }
        for (size_t id = 0; id < json_array_size(value); id++) {
            stored += (uint64_t)queue_next(json_array_get(value, id));
        }
    }
    json_object_update_new(row, json_pack("{s:I, s:I, s:I}", "unread", (json_int_t)unread,
                                          "unconsumed", (json_int_t)unconsumed, "stored",
                                          (json_int_t)(stored & INT64_MAX)));
    json_decref(consumed);
}

/* Adds a broker's row to the report, and returns true if the broker is drained. It counts waiting
 * messages before it reads the queues, so that a message that enters a queue in between is not
 * missed. */
static bool add_broker(struct survey *survey, json_t *report)
{
    survey_read(survey, SURVEY_CONFIG | SURVEY_METADATA | SURVEY_OFFSETS);
    const struct pending pending = pending_read(survey);
    survey_read(survey, SURVEY_QUEUES);
    json_t *row = json_pack("{s:o, s:b}", "broker", json_slice(survey->broker->name), "writable",
                            survey_takes_writes(survey));
    json_array_append_new(json_object_get(report, "brokers"), row);
    count_queues(survey, json_object_get(report, "lags"), row);
    pending_put(&pending, row);
    return !survey_takes_writes(survey) && json_member_number(row, "unread") == 0 &&
           pending.halves == 0 && pending.delays == 0 && pending.timers == 0 && pending.pops == 0;
}

enum cli_exit leftovers_read(struct cli *cli, struct side *side, json_t **report)
{
    enum cli_exit code = CLI_OK;
    bool empty = true;
    *report = json_pack("{s:[], s:[]}", "brokers", "lags");
    for (size_t i = 0; code == CLI_OK && i < side->count; i++) {
        empty &= add_broker(&side->surveys[i], *report);
        code = survey_check(cli, &side->surveys[i]);
    }
    json_object_set_new(*report, "empty", json_boolean(empty));
    if (code != CLI_OK) {
        json_decref(*report);
        *report = NULL;
    }
    return code;
}
