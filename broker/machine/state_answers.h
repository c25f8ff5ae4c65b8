/* The macros for writing one row of the table of state kinds (state_kind.h). For each event, a row
 * either names a function to run or says why none is needed. Only files that define such rows
 * include this header. */
#ifndef BROKER_MACHINE_STATE_ANSWERS_H
#define BROKER_MACHINE_STATE_ANSWERS_H

#include "broker/machine/state_kind.h"

// clang-format off
#define RUNS(function) {function, EFFECT_KEEPS, NULL}
#define DROPS(function) {function, EFFECT_DROPS, NULL}
#define KEEPS(why) {NULL, EFFECT_KEEPS, why}
#define GOES(how) {NULL, EFFECT_DROPS, how}

#define NO_TOPIC "It belongs to no topic."
#define NO_GROUP "It belongs to no consumer group."
#define NO_QUEUE "It refers to no message of a queue."
#define NO_LOG "It refers to the log only through a queue, or not at all."
#define NO_POSITION "It has no offset that can lie beyond the end of a queue."
#define NO_EXPIRY "It does not expire."
#define NO_MESSAGE "It holds no message that a consumer awaits."
#define NO_MEMORY "It allocates nothing."
#define BEGINS_EMPTY "A new topic or queue has none."
#define HIDDEN "Its messages are in no queue yet."
#define RUNS_ON "Its consumer is still running."
#define RENEWED "Its consumer renews it at the new broker."
#define A_SETTING "It is a setting, not progress."
#define BY_NAME "A policy names topics and groups whether they exist or not."
#define AS_METADATA "A mirror copies it with the requests that change it."
#define OF_THIS_GROUP "It describes this broker group, and not its source."
#define IN_STEPS "The scan counts it in steps, with the readers of each topic."
#define FOLLOWED "items_follow() sees the operation after it has succeeded."
#define VERIFIED "Its reader verifies that each message is still visible."
#define A_RESPONSE "It is a late response, which was true when its operation was applied."
#define PAGED "It has only paged rows."
#define BELOW_HORIZON "Readers skip what lies below the topic's horizon, until a sweep removes it."
#define SWEPT "Its runs are dead, and the leader's RUN_SWEEP forgets them."

/* KIND takes exactly 14 answers, and naming an event twice is a compile error, so every row answers
 * every event. */
#pragma GCC diagnostic error "-Woverride-init"
#define KIND(name, a, b, c, d, e, f, g, h, i, j, k, l, m, n) \
    const struct state_kind state_kind_##name = {a, b, c, d, e, f, g, h, i, j, k, l, m, n};
static_assert(sizeof(struct state_kind) == 14 * sizeof state_kinds[0]->close, "one is missing");
// clang-format on

#endif
