/* A survey is one report of what applications get wrong (common/remoting/diagnosis/observations.h),
 * while it is being written. Times are monotonic milliseconds. Loop thread only. */
#ifndef BROKER_CORE_OBSERVE_SURVEY_H
#define BROKER_CORE_OBSERVE_SURVEY_H

#include "broker/core/channel/channel.h"
#include "common/remoting/diagnosis/observations.h"

struct broker;

/* The most consumers, topics and the like that one part of a report examines. The rest goes
 * unreported. */
enum { SURVEY_STEPS_MAX = 64 * 1024 };

/* Limits a report to what its reader asks for and may see. */
struct survey_scope {
    /* `key` is the kind of `name`, as in an observation: "group", "topic", "user" and so on. */
    bool (*shows)(const struct survey_scope *scope, const char *key, struct slice name);
    bool transactions; /* Whether to report on transactions, which `shows` is not asked about. */
    uint32_t per_kind_max;
};

struct survey {
    const struct survey_scope *scope; /* NULL: everything. */
    struct broker *broker;
    struct observations report;
    uint64_t now_ms;
    uint64_t delay_ms; /* The setting findingDelayMs. */
    size_t steps;
};

/* Counts work done. Returns false once the current part of the report has exceeded
 * SURVEY_STEPS_MAX. */
static inline bool survey_spend(struct survey *survey, size_t steps)
{
    survey->steps += steps;
    return survey->steps <= SURVEY_STEPS_MAX;
}

static inline bool survey_shows(const struct survey *survey, const char *key, struct slice name)
{
    return survey->scope == NULL || survey->scope->shows(survey->scope, key, name);
}

/* Adds the addresses of a group's first members to the open observation. Accepts NULL. */
void survey_put_members(struct survey *survey, const struct client_group *group);

/* Adds a time as subscription_served_ms() gives it, if it is known. The most recently served come
 * first among findings. */
void survey_put_served(struct survey *survey, uint64_t served_ms);

/* Each of these functions writes one part of the report. Only survey_mishaps() is meaningful on a
 * follower. */
void survey_mishaps(struct survey *survey);
void survey_mistyped_topics(struct survey *survey);
void survey_read_only_topics(struct survey *survey);
void survey_consumers(struct survey *survey);
void survey_dead_letters(struct survey *survey);
void survey_unfinished(struct survey *survey);
void survey_subscriptions(struct survey *survey);
/* Reports on transactions. It may need rows that are not in memory, so it must run within
 * store_attempt(). */
void survey_transactions(struct survey *survey);

#endif
