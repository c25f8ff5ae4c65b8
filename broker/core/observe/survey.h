/* One report of what applications get wrong (common/remoting/diagnosis/observations.h), while it is
 * being written. Times are monotonic milliseconds. Loop thread only. */
#ifndef BROKER_CORE_OBSERVE_SURVEY_H
#define BROKER_CORE_OBSERVE_SURVEY_H

#include "broker/core/channel/channel.h"
#include "common/remoting/diagnosis/observations.h"

struct broker;

/* Members, topics and the like that one part of a survey examines. The rest goes unreported. */
enum { SURVEY_STEPS_MAX = 64 * 1024 };

struct survey {
    struct broker *broker;
    struct observations report;
    uint64_t now_ms;
    uint64_t delay_ms; /* findingDelayMs */
    size_t steps;
};

/* False once the current part has used up its steps. */
static inline bool survey_spend(struct survey *survey, size_t steps)
{
    survey->steps += steps;
    return survey->steps <= SURVEY_STEPS_MAX;
}

/* Adds the addresses of a group's first members to the open observation. Accepts NULL. */
void survey_put_members(struct survey *survey, const struct client_group *group);

/* The parts. Only the first is meaningful on a follower. */
void survey_mishaps(struct survey *survey);
void survey_mistyped_topics(struct survey *survey);
void survey_consumers(struct survey *survey);
void survey_dead_letters(struct survey *survey);
/* It may miss in the store, and so must run within an attempt (store_reads.h). */
void survey_transactions(struct survey *survey);

#endif
