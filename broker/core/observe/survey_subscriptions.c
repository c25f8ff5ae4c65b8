/* Reports subscriptions that nobody serves, and dead letters with the groups that read them. */
#include "broker/core/backlogs/backlogs.h"
#include "broker/core/broker.h"
#include "broker/core/observe/progress_watch.h"
#include "broker/machine/consumers/readers.h"
#include "broker/machine/consumers/subscriptions.h"
#include "common/base/min_max.h"
#include "common/remoting/body_heartbeat.h"
#include "common/remoting/names.h"

enum { EXAMPLES_MAX = 3 };

/* A group that runs has no finding about its absence, so each topic that it has left needs one. */
static void survey_unserved(struct survey *survey, const struct backlog *backlog)
{
    const struct broker *broker = survey->broker;
    const struct work_owner *owner = &backlog->owner;
    const struct client_group *members =
        channels_group(&broker->channels, MEMBER_CONSUMER, owner->group);
    const struct subscription_row *row = members == NULL || topic_is_retry(owner->topic)
                                             ? NULL
                                             : work_subscription(broker->machine, owner);
    if (row == NULL || row->muted ||
        (members->message_model != MODEL_BROADCASTING &&
         !group_has_left(broker, owner->group, owner->topic))) {
        return;
    }
    uint64_t served_ms = subscription_served_ms(row);
    uint64_t idle_ms = u64_min(broker_now_ms(broker) - u64_min(broker_now_ms(broker), served_ms),
                               survey->now_ms - broker->led_since_ms);
    if (idle_ms >= RESTART_DELAYS * survey->delay_ms &&
        survey_shows(survey, "group", owner->group) &&
        observation_begin(&survey->report, OBSERVED_SUBSCRIPTION_UNSERVED, "group", owner->group)) {
        json_member_text(&survey->report.json, "topic", owner->topic);
        json_member_int(&survey->report.json, "messages", (int64_t)backlog->count);
        survey_put_served(survey, served_ms);
        observation_end(&survey->report);
    }
}

static void survey_abandoned(struct survey *survey)
{
    struct json_writer *json = &survey->report.json;
    struct slice examples[EXAMPLES_MAX];
    size_t count = 0;
    MAP_FOREACH(node, machine_subscriptions(survey->broker->machine))
    {
        const struct subscription_row *row = CONTAINER_OF(node, struct subscription_row, node);
        if (!survey_spend(survey, 1)) {
            break;
        }
        if (row->muted && !topic_is_retry(row->topic) &&
            !group_is_untracked(survey->broker->machine, row->group) &&
            survey_shows(survey, "group", row->group) && count++ < EXAMPLES_MAX) {
            examples[count - 1] = row->group;
        }
    }
    if (count > 0 && observation_begin(&survey->report, OBSERVED_SUBSCRIPTIONS_ABANDONED, "subject",
                                       slice_text("subscriptions"))) {
        json_member_int(json, "subscriptionCount", (int64_t)count);
        json_key(json, "examples");
        json_begin(json, '[');
        for (size_t i = 0; i < count && i < EXAMPLES_MAX; i++) {
            json_text(json, examples[i]);
        }
        json_end(json, ']');
        observation_end(&survey->report);
    }
}

void survey_subscriptions(struct survey *survey)
{
    MAP_FOREACH(node, backlogs_all(survey->broker))
    {
        if (!survey_spend(survey, 1)) {
            return;
        }
        survey_unserved(survey, CONTAINER_OF(node, struct backlog, node));
    }
    if (survey->scope == NULL) {
        survey->steps = 0;
        survey_abandoned(survey);
    }
}

struct letter_readers {
    struct survey *survey;
    struct slice latest; /* The most recently served one; empty if there is none. */
    uint64_t served_ms;
};

static void choose_reader(void *context, struct slice group, const struct topic *topic)
{
    struct letter_readers *readers = context;
    const struct subscription_row *row =
        subscription_find(readers->survey->broker->machine, group, topic->node.key);
    if (survey_spend(readers->survey, 1) && row != NULL && !row->muted && !row->lapsed &&
        subscription_served_ms(row) > readers->served_ms &&
        survey_shows(readers->survey, "group", group)) {
        *readers = (struct letter_readers){readers->survey, group, subscription_served_ms(row)};
    }
}

static void survey_letters(struct survey *survey, const struct topic *topic)
{
    const struct broker *broker = survey->broker;
    struct slice group = topic_group(topic->node.key);
    int64_t count = (int64_t)unresolved_letters(broker->machine, topic);
    // If their handler falls behind, that is its own finding.
    if (count == 0 || letters_are_handled(broker, topic) || !survey_shows(survey, "group", group) ||
        !observation_begin(&survey->report, OBSERVED_DEAD_LETTERS, "group", group)) {
        return;
    }
    struct letter_readers readers = {.survey = survey};
    machine_groups_of_topic(broker->machine, topic->node.key, choose_reader, &readers);
    if (readers.latest.size > 0) {
        bool declared = slice_equals(readers.latest, letters_handler(broker, topic));
        json_member_text(&survey->report.json, declared ? "handler" : "reader", readers.latest);
    }
    json_member_int(&survey->report.json, "count", count);
    observation_end(&survey->report);
}

void survey_dead_letters(struct survey *survey)
{
    MAP_FOREACH(node, machine_topics(survey->broker->machine))
    {
        const struct topic *topic = CONTAINER_OF(node, struct topic, node);
        bool dead = topic_is_dead_letter(node->key);
        if (!survey_spend(survey, dead ? topic->queue_count : 1)) {
            return;
        }
        if (dead) {
            survey_letters(survey, topic);
        }
    }
}
