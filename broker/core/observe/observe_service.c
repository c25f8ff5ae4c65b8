#include "broker/core/observe/observe_service.h"

#include "broker/core/broker.h"
#include "broker/core/observe/progress_watch.h"

/* Whether this replica judges consumers. It does not in a mirror, from which nobody can consume, or
 * while the log is full, when nobody can commit an offset. */
static bool is_watching(const struct broker *broker)
{
    return broker_drives(broker) && !broker->group->metadata && !broker->log_full;
}

static void on_open(struct broker *broker)
{
    broker->progress_watch = mem_zalloc(sizeof *broker->progress_watch);
}

static void forget_progress(struct broker *broker)
{
    progress_watch_clear(broker->progress_watch);
}

static void on_tick(struct broker *broker)
{
    if (is_watching(broker)) {
        progress_watch_tick(broker);
    } else {
        forget_progress(broker);
    }
}

const struct service observe_service = {on_open,         NULL, NULL, on_tick,        NULL,
                                        forget_progress, NULL, NULL, forget_progress};

void observe_report(struct broker *broker, struct buf *out)
{
    observe_report_within(broker, NULL, out);
}

void observe_report_within(struct broker *broker, const struct survey_scope *scope, struct buf *out)
{
    static void (*const parts[])(struct survey *) = {
        survey_mistyped_topics, survey_consumers,        survey_progress,   survey_dead_letters,
        survey_transactions,    survey_read_only_topics, survey_unfinished, survey_subscriptions};
    struct survey survey = {.scope = scope,
                            .broker = broker,
                            .now_ms = clock_monotonic_ms(broker->ports->clock),
                            .delay_ms = broker->settings->finding_delay_ms};
    observations_begin(&survey.report, out);
    if (scope != NULL) {
        survey.report.per_kind_max = scope->per_kind_max;
    }
    bool partial = false;
    survey_mishaps(&survey);
    for (size_t i = 0; is_watching(broker) && i < sizeof parts / sizeof parts[0]; i++) {
        survey.steps = 0;
        if (parts[i] != survey_transactions || scope == NULL || scope->transactions) {
            parts[i](&survey);
        }
        partial |= survey.steps > SURVEY_STEPS_MAX;
    }
    observations_end(&survey.report);
    json_member_bool(&survey.report.json, "leads", is_watching(broker));
    json_member_bool(&survey.report.json, "partial", partial);
    json_member_int(&survey.report.json, "delayMs", (int64_t)survey.delay_ms);
    json_end(&survey.report.json, '}');
}
