/* Tells a producer's retry of a timer from an application's repeat (decision 0086). Pure; nothing
 * fails; one thread. */
#ifndef BROKER_CORE_PRODUCE_RETRY_SIGNS_H
#define BROKER_CORE_PRODUCE_RETRY_SIGNS_H

#include "broker/machine/queues/recalls.h"

enum { RETRY_BUDGET_MS = 15000 }; /* Three attempts of three seconds, and a failover. */

/* Of a message that equals a recalled timer. */
struct retry_signs {
    int64_t born_ms;
    int64_t recalled_born_ms;
    int64_t held_ms;    /* By how much longer than the recalled one it took to reach a log. */
    uint64_t fired_ms;  /* 0: it waits. */
    uint64_t window_ms; /* Its topic's. */
    bool same_due_time;
    bool same_group;
    enum timer_answer answer;
};

enum likeness {
    LIKENESS_OTHER,  /* A send of its own. */
    LIKENESS_COPY,   /* An attempt of the recalled send. */
    LIKENESS_EITHER, /* Only the application knows. */
};

enum likeness retry_signs_judge(const struct retry_signs *signs);

#endif
