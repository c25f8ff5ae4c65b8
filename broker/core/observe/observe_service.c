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
    static void (*const parts[])(struct survey *) = {
        survey_mistyped_topics, survey_consumers,    survey_progress,
        survey_dead_letters,    survey_transactions, survey_read_only_topics};
    struct survey survey = {.broker = broker,
                            .now_ms = clock_monotonic_ms(broker->ports->clock),
                            .delay_ms = broker->settings->finding_delay_ms};
    observations_begin(&survey.report, out);
    survey_mishaps(&survey);
    for (size_t i = 0; is_watching(broker) && i < sizeof parts / sizeof parts[0]; i++) {
        survey.steps = 0;
        parts[i](&survey);
    }
    observations_end(&survey.report);
    json_member_bool(&survey.report.json, "leads", is_watching(broker));
    json_end(&survey.report.json, '}');
}
