/* A cut-over moves clients from the source to its mirror without losing a message
 * (decision 0073). It catches up while the source serves, then stops the source's writes (the
 * fence), copies and verifies the rest, and makes this group serve (the switch). Any doubt before
 * the switch aborts it, which restores the source.
 *
 * The phase and the engine's notes in the log say what may have been done to the source; a new
 * leader derives its step from them and repeats the rest. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_CUTOVER_H
#define BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_CUTOVER_H

#include "broker/features/mirror/engine/cutover/fence.h"
#include "broker/features/mirror/engine/cutover/fence_note.h"
#include "broker/features/mirror/engine/cutover/fronts.h"
#include "broker/features/mirror/engine/cutover/outcomes.h"
#include "broker/features/mirror/engine/cutover/readback.h"
#include "broker/features/mirror/engine/cutover/verifier.h"
#include "broker/features/mirror/engine/follow/audit.h"
#include "broker/features/mirror/engine/links/route_watch.h"
#include "broker/features/mirror/engine/pending/apache.h"
#include "broker/features/mirror/engine/pending/standby.h"

enum cutover_state {
    CUTOVER_NONE,
    CUTOVER_INSPECT,
    CUTOVER_CLEAR, /* Removes the pending messages that an earlier attempt copied. */
    /* These three states repeat, while the source still serves, until one round of them is
     * quick. */
    CUTOVER_CATCH_UP,
    CUTOVER_COMPARE,
    CUTOVER_SCAN,
    CUTOVER_CLAIM,
    CUTOVER_SURVEY,
    CUTOVER_HOLD,
    /* From this state until the switch, the source is fenced, so clients cannot write. */
    CUTOVER_STOP,
    CUTOVER_PROVE,
    CUTOVER_DRAIN,
    CUTOVER_CARRY,
    CUTOVER_VERIFY,
    CUTOVER_CONFIRM,
    /* A standby that follows its source's log goes through AUDIT, STOP, PROVE, SETTLE and
     * TAKE_OVER. */
    CUTOVER_AUDIT,
    CUTOVER_SETTLE,
    CUTOVER_TAKE_OVER,
    CUTOVER_SWITCH,
    /* In the next three states, this group has switched and serves clients. */
    CUTOVER_ROUTE,
    CUTOVER_RETIRE,
    CUTOVER_FOLLOW,
    /* The remaining states abort the cut-over. */
    CUTOVER_GIVE_UP,
    CUTOVER_RESTORE,
    CUTOVER_RELEASE,
    CUTOVER_WITHDRAW,
    CUTOVER_ABORTED,
    CUTOVER_STATE_COUNT,
};

struct cutover {
    struct context *context;
    struct ledger *ledger;
    struct copy *copy;
    struct follower_engine *follower; /* Owned; NULL unless the group follows the source's log. */
    struct audit audit;
    struct fronts fronts;
    struct route_watch route;
    /* Whether this attempt must still check that it can take over the source's routes. */
    enum { ROUTE_CHECK_DONE, ROUTE_CHECK_DUE } route_check;
    bool promoting;
    enum cutover_state state;
    /* The next members belong to the current state; step_enter() resets most of them. */
    unsigned stage;
    uint64_t entered_ms;
    uint64_t wait_until_ms;
    uint64_t ticket;
    unsigned tries;
    struct call call;
    struct buf after;
    struct carrier carrier;
    /* The remaining members belong to the whole cut-over attempt. */
    uint64_t round_ms;      /* When the last catch-up round before the fence began. */
    int64_t round_store_ms; /* A store time that the source had reached when that round began. */
    uint64_t catch_up_ms;   /* How long the catch-up of the last round took. */
    unsigned rounds;
    struct host inspected;
    /* When the source's background work will have paused (CUTOVER_HOLD); 0 before that state. */
    uint64_t held_until_ms;
    unsigned drains;
    unsigned undispatched;
    /* The end of an Apache source's commit log, which must not move while it is fenced. */
    int64_t position;
    struct fence fence;
    struct fence_note note;
    struct verifier verifier;
    struct readback readback;
    struct outcomes outcomes;
    struct apache_pending *apache;
    struct standby standby;
};

/* Borrows its arguments for the cut-over's lifetime. The struct must not move in memory
 * afterwards. */
void cutover_init(struct cutover *cutover, struct context *context, struct ledger *ledger,
                  struct copy *copy);
void cutover_close(struct cutover *cutover);
void cutover_step(struct cutover *cutover);

/* Whether this struct can handle the mirror's current phase. False after an abort, or when a
 * promotion has interrupted a step; the caller must then replace it with a new one. */
bool cutover_can_follow(const struct cutover *cutover);
/* Returns the name of the current step for operators, as a static string. */
const char *cutover_step_name(const struct cutover *cutover);

#endif
