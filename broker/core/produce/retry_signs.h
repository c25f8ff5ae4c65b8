/* Tells a producer's retry of a timer from an application's repeat (decision 0086). Pure; nothing
 * fails; one thread. */
#ifndef BROKER_CORE_PRODUCE_RETRY_SIGNS_H
#define BROKER_CORE_PRODUCE_RETRY_SIGNS_H

#include "broker/machine/queues/recalls.h"

/* The longest span of one send's retries: three attempts of three seconds, and a failover. */
enum { RETRY_BUDGET_MS = 15000 };

/* The evidence about a message whose content equals a recalled timer's. */
struct retry_signs {
    int64_t born_ms;
    int64_t recalled_born_ms;
    int64_t held_ms;   /* How much longer this message took to reach a log than the recalled one. */
    uint64_t fired_ms; /* When the message fired; 0 if it is still waiting. */
    uint64_t window_ms; /* The deduplication window of the message's topic. */
    bool same_due_time;
    bool same_group;
    enum timer_answer answer;
};

enum likeness {
    LIKENESS_OTHER,  /* The message is a separate send. */
    LIKENESS_COPY,   /* The message is another attempt of the recalled send. */
    LIKENESS_EITHER, /* The broker cannot tell a retry from a separate send. */
};

enum likeness retry_signs_judge(const struct retry_signs *signs);

#endif
