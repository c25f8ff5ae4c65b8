/* A consumer group's figures, as a broker group's leader writes them and the CLI adds them up.
 * docs/reference/group-states.md gives their meanings. Pure; any thread. */
#ifndef COMMON_REMOTING_DIAGNOSIS_CONSUMER_FIGURES_H
#define COMMON_REMOTING_DIAGNOSIS_CONSUMER_FIGURES_H

#include "common/remoting/json_text.h"

/* How the figures of several broker groups combine. Only a rate has a fraction. */
enum figure_kind { FIGURE_COUNT, FIGURE_RATE, FIGURE_HIGHEST };

/* X(member, JSON key, kind) */
#define CONSUMER_FIGURES(X)                                                                        \
    X(members, "memberCount", FIGURE_HIGHEST)                                                      \
    X(lag_ms, "lagMs", FIGURE_HIGHEST)                                                             \
    X(queues, "queueCount", FIGURE_COUNT)                                                          \
    X(unreadable_queues, "unreadableQueues", FIGURE_COUNT)                                         \
    X(consume_rate, "consumeRate", FIGURE_RATE)                                                    \
    X(retries, "retriesWaiting", FIGURE_COUNT)                                                     \
    X(dead_letters, "deadLetters", FIGURE_COUNT)                                                   \
    X(waiting, "waiting", FIGURE_COUNT)                                                            \
    X(in_flight, "inFlight", FIGURE_COUNT)                                                         \
    X(wait_ms, "waitMs", FIGURE_HIGHEST)                                                           \
    X(finish_rate, "finishRate", FIGURE_RATE)                                                      \
    X(fail_rate, "failRate", FIGURE_RATE)                                                          \
    X(served_ms, "lastServedTime", FIGURE_HIGHEST)

/* A figure is unknown if nobody has filled it, a broker is too old to give it, or one has met a
 * bound. JSON then omits it. */
struct figure {
    enum { FIGURE_UNFILLED, FIGURE_KNOWN, FIGURE_UNKNOWN } state;
    double value;
};

static inline struct figure figure_if(bool known, double value)
{
    return (struct figure){known ? FIGURE_KNOWN : FIGURE_UNKNOWN, value};
}

static inline bool figure_is_known(struct figure figure)
{
    return figure.state == FIGURE_KNOWN;
}

struct consumer_figures {
#define FIGURE_MEMBER(member, key, kind) struct figure member;
    CONSUMER_FIGURES(FIGURE_MEMBER)
#undef FIGURE_MEMBER
};

void figure_add(struct figure *total, enum figure_kind kind, struct figure part);

/* Writes the known figures as members of an open object. */
void consumer_figures_put(const struct consumer_figures *figures, struct json_writer *json);

#endif
