/* The cut-over and its abort (docs/decisions/0073). The phase and the notes in the log say what may
 * have been done to the source; a new leader derives its step from them and repeats the rest.
 * Whatever raises a doubt before the switch aborts. Engine thread. */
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
    CUTOVER_CLEAR, /* Withdraws what an earlier attempt carried. */
    /* These three repeat, with the source in service, until they are quick. */
    CUTOVER_CATCH_UP,
    CUTOVER_COMPARE,
    CUTOVER_SCAN,
    CUTOVER_CLAIM,
    CUTOVER_SURVEY,
    CUTOVER_HOLD,
    /* The write pause. */
    CUTOVER_STOP,
    CUTOVER_PROVE,
    CUTOVER_DRAIN,
    CUTOVER_CARRY,
    CUTOVER_VERIFY,
    CUTOVER_CONFIRM,
    /* A standby that follows the log takes these, with STOP and PROVE after the first. */
    CUTOVER_AUDIT,
    CUTOVER_SETTLE,
    CUTOVER_TAKE_OVER,
    CUTOVER_SWITCH,
    /* The group serves. */
    CUTOVER_ROUTE,
    CUTOVER_RETIRE,
    CUTOVER_FOLLOW,
    /* The abort. */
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
    enum { ROUTE_CHECK_DONE, ROUTE_CHECK_DUE } route_check; /* An attempt begins with it. */
    bool promoting;
    enum cutover_state state;
    /* Of the current state. */
    unsigned stage;
    uint64_t entered_ms;
    uint64_t wait_until_ms;
    uint64_t ticket;
    unsigned tries;
    struct call call;
    struct buf after;
    struct carrier carrier;
    /* Of the attempt. */
    uint64_t round_ms;      /* When the last round of preparation began, */
    int64_t round_store_ms; /* also as a store time of the source, */
    uint64_t catch_up_ms;   /* and how long its catch-up took. */
    unsigned rounds;
    struct host inspected;
    uint64_t held_until_ms; /* The hold has taken effect by then; 0: there is none yet. */
    unsigned drains;
    unsigned undispatched;
    int64_t position; /* The end of the source's commit log, as the proof began. */
    struct fence fence;
    struct fence_note note;
    struct verifier verifier;
    struct readback readback;
    struct outcomes outcomes;
    struct apache_pending *apache;
    struct standby standby;
};

/* Borrows its arguments for life, and must not move. */
void cutover_init(struct cutover *cutover, struct context *context, struct ledger *ledger,
                  struct copy *copy);
void cutover_close(struct cutover *cutover);
void cutover_step(struct cutover *cutover);

/* False after an abort, and when a promotion has overtaken a step: a fresh one must go on. */
bool cutover_can_follow(const struct cutover *cutover);
/* Static text. */
const char *cutover_step_name(const struct cutover *cutover);

#endif
