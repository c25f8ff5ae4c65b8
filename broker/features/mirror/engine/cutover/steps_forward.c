/* From the wish to the switch. */
#include "broker/features/mirror/engine/cutover/steps.h"

enum {
    QUICK_ROUND_MS = 1500,
    ROUNDS_BEFORE_ANY = 4, /* After so many, a round is as quick as it gets. */
    HELD_ROUND_PERIOD_MS = 2500,
    TIMERS_SETTLE_MS = 300,
    REVIVE_SETTLE_MS = 5000, /* A pass of the revive service lasts up to 4 s. */
    STILL_MS = 100,          /* For writes that had passed the broker's checks. */
    BATCH_SETTLE_MS = 500,
    DECISIONS_MS = 200,      /* For the transactions of the last sends. */
    METADATA_ROUNDS_MAX = 3, /* One finds a difference, and the next reads its repair back. */
    UNDISPATCHED_MAX = 100,
    DRAINS_MAX = 3,
    NOTE_TRIES_MAX = 2,
    CLOCK_MARGIN_MS = 60000,
};

static enum task check_fence(struct cutover *cutover)
{
    return cutover->context->apache
               ? fence_step(&cutover->fence, cutover->context, GOAL_CHECK, true)
               : step_check_raftmq_fence(cutover, HELD_BY_US);
}

/* Reads the end of Apache's commit log; -1 while not all of it is in the queues. The broker walks
 * its whole timer wheel for this request, so it is sent rarely. */
static enum task read_position(struct cutover *cutover, int64_t *out)
{
    struct draft draft;
    struct body body;
    json_t *root = NULL;
    draft_init(&draft, REQUEST_GET_BROKER_RUNTIME_INFO);
    enum task task = step_ask_source(cutover, &draft, "read the source's state");
    if (task != TASK_DONE) {
        return task;
    }
    bool valid = body_parse(call_body(&cutover->call), FRAME_SIZE_MAX, &body, &root) == STATUS_OK;
    const json_t *table = valid ? json_object_get(root, "table") : NULL;
    int64_t boot_ms = json_get_i64(table, "bootTimestamp", -1);
    int64_t position = json_get_i64(table, "commitLogMaxOffset", -1);
    *out = json_get_i64(table, "dispatchBehindBytes", 0) <= 0 ? position : -1;
    body_close(&body);
    call_reset(&cutover->call);
    if (boot_ms < 0 || position < 0) {
        return task_fail(cutover->context, "the source's state cannot be decoded");
    }
    if (json_object_get(attempt_notes(cutover), "bootMs") == NULL) {
        attempt_note(cutover, "bootMs", boot_ms);
    }
    return boot_ms == json_get_i64(attempt_notes(cutover), "bootMs", -1)
               ? TASK_DONE
               : task_fail(cutover->context, "the source was restarted during the cut-over");
}

static enum task carry_pending(struct cutover *cutover, bool still)
{
    if (cutover->context->apache) {
        return apache_pending_step(cutover->apache, cutover->context, cutover->copy, still);
    }
    cutover->standby.with_pops = still;
    enum task task = step_await(cutover, &cutover->standby.rounds);
    if (task == TASK_DONE && still && cutover->standby.kept) { // They would be delivered twice.
        return task_fail(cutover->context, "a queue has not been copied to its end, so its half "
                                           "messages and delays cannot be settled");
    }
    return task == TASK_DONE && cutover->standby.rejected > 0
               ? task_fail(cutover->context, "%s", cutover->context->problems[PART_PENDING].text)
               : task;
}

static enum task copy_metadata(struct cutover *cutover)
{
    const struct metadata *metadata = &cutover->copy->metadata;
    if (step_await(cutover, &cutover->copy->metadata.rounds) != TASK_DONE) {
        return TASK_WORKING;
    }
    if (metadata->rejected_topics > 0) {
        return task_fail(cutover->context, "%s", metadata->items.rejection);
    }
    if (metadata->obstacle[0] == '\0') {
        return TASK_DONE;
    }
    cutover->context->again = true;
    return ++cutover->tries < METADATA_ROUNDS_MAX
               ? TASK_WORKING
               : task_fail(cutover->context, "%s", metadata->obstacle);
}

static enum task check_offsets(struct cutover *cutover)
{
    enum task task = step_await(cutover, &cutover->copy->dropped.rounds);
    const struct slice alarm = dropped_offset(cutover->context);
    return task == TASK_DONE && alarm.size > 0
               ? task_fail(cutover->context, "%.*s", SLICE_ARGS(alarm))
               : task;
}

/* --- Before the fence --------------------------------------------------------------------- */

enum task run_inspect(struct cutover *cutover)
{
    struct context *context = cutover->context;
    struct draft draft;
    if (cutover->stage == 0) {
        return step_advance_by(cutover, copy_metadata(cutover));
    }
    if (cutover->stage == 1) {
        // A consumer group that was deleted here has lost its offsets, which Apache keeps.
        if (cutover->ticket == 0) {
            offsets_resend(&cutover->copy->offsets);
        }
        return step_advance_by(cutover, step_await(cutover, &cutover->copy->offsets.rounds));
    }
    if (cutover->stage == 2) {
        return step_advance_by(cutover, check_offsets(cutover));
    }
    if (!context->apache) {
        return step_enter(cutover, CUTOVER_CLEAR);
    }
    draft_init(&draft, REQUEST_GET_BROKER_CONFIG);
    enum task task = step_ask_source(cutover, &draft, "read the source's settings");
    task = task == TASK_DONE ? fence_inspect(context, call_body(&cutover->call)) : task;
    if (task != TASK_DONE) {
        return task;
    }
    cutover->apache = apache_pending_new(context, cutover->copy, call_body(&cutover->call));
    cutover->inspected = context->master.host;
    return cutover->apache == NULL ? TASK_FAILED : step_enter(cutover, CUTOVER_CLEAR);
}

enum task run_clear(struct cutover *cutover)
{
    if (step_withdraw(cutover, cutover->context->apache) != TASK_DONE) {
        return TASK_WORKING;
    }
    standby_close(&cutover->standby); // Its next round offers all that waits again.
    return step_enter(cutover, cutover->context->phase != MIRROR_FENCING ? CUTOVER_PROVE
                               : attempt_has_fenced(cutover)             ? CUTOVER_STOP
                                                                         : CUTOVER_CATCH_UP);
}

enum task run_catch_up(struct cutover *cutover)
{
    struct context *context = cutover->context;
    if (cutover->stage == 0) {
        if (context->now_ms < cutover->held_until_ms &&
            context->now_ms < cutover->round_ms + HELD_ROUND_PERIOD_MS) {
            return TASK_WORKING;
        }
        cutover->round_ms = context->now_ms;
        cutover->round_store_ms = copier_reach(&cutover->copy->copier, context).time_ms;
        return step_advance(cutover, true);
    }
    // What was compared holds only while this master runs.
    if (context->apache && !host_equals(cutover->inspected, context->master.host)) {
        return task_fail(context, "the source has changed its master");
    }
    if (context->apache && cutover->rounds == 0 && cutover->stage == 1) {
        return step_advance_by(cutover, read_position(cutover, &cutover->position));
    }
    cutover->catch_up_ms = context->now_ms - cutover->round_ms;
    return step_enter_after(cutover, step_await(cutover, &cutover->copy->copier.catch_ups),
                            CUTOVER_COMPARE);
}

enum task run_compare(struct cutover *cutover)
{
    return step_enter_after(
        cutover, verifier_step(&cutover->verifier, cutover->context, cutover->copy, false),
        CUTOVER_SCAN);
}

enum task run_scan(struct cutover *cutover)
{
    struct context *context = cutover->context;
    if (cutover->stage == 1) {
        return step_enter_after(cutover,
                                fronts_plan(&cutover->fronts, context, &cutover->copy->copier),
                                CUTOVER_CATCH_UP);
    }
    enum task task = carry_pending(cutover, false);
    if (task != TASK_DONE) {
        return task;
    }
    cutover->rounds++;
    bool quick =
        context->now_ms - cutover->round_ms <= QUICK_ROUND_MS ||
        (cutover->rounds >= ROUNDS_BEFORE_ANY && cutover->catch_up_ms <= 2 * QUICK_ROUND_MS);
    if (quick && attempt_lacks_claim(cutover)) {
        return step_enter(cutover, CUTOVER_CLAIM);
    }
    if (quick && !context->apache && cutover->fronts.state == FRONTS_IDLE) {
        return step_advance(cutover, true);
    }
    if (quick && context->apache && cutover->held_until_ms == 0) {
        return step_enter(cutover, json_object_get(attempt_notes(cutover), "members") == NULL
                                       ? CUTOVER_SURVEY
                                       : CUTOVER_HOLD);
    }
    // The source's timers wait from the hold on, so there is no going back to slow rounds.
    if ((!quick && cutover->held_until_ms == 0) || context->now_ms < cutover->held_until_ms) {
        return step_enter(cutover, CUTOVER_CATCH_UP);
    }
    if (step_check_route(cutover) == TASK_FAILED) {
        return TASK_FAILED;
    }
    attempt_note(cutover, "verifiedMs", cutover->round_store_ms - CLOCK_MARGIN_MS);
    attempt_note_fence(cutover);
    return step_enter(cutover, CUTOVER_STOP);
}

enum task run_survey(struct cutover *cutover)
{
    cutover->copy->source.pinned = true;
    return step_enter_after(
        cutover, fence_step(&cutover->fence, cutover->context, GOAL_SURVEY, true), CUTOVER_HOLD);
}

static uint64_t longer(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* Only before the stop: an abort looks for commits from there on. */
static void note_reach(struct cutover *cutover)
{
    const struct source_reach reach = copier_reach(&cutover->copy->copier, cutover->context);
    int64_t known = json_get_i64(attempt_notes(cutover), "position", cutover->position);
    attempt_note(cutover, "position", reach.position > known ? reach.position : known);
    attempt_note(cutover, "storedMs", reach.time_ms);
}

enum task run_hold(struct cutover *cutover)
{
    struct context *context = cutover->context;
    if (json_object_get(attempt_notes(cutover), "position") == NULL) {
        note_reach(cutover);
    }
    if (cutover->stage == 0) {
        enum task task =
            fence_note_step(&cutover->note, context, &cutover->copy->source, NOTE_FENCING);
        if (task == TASK_FAILED) { // `migrate unfence` then falls back on Apache's defaults.
            log_warn(context->ports->log, "the fence will have no note", "group=%s; %s",
                     context->group->name.text, context->failure);
        } else if (task == TASK_DONE) {
            attempt_note(cutover, "noted", 1);
        }
        return step_advance(cutover, task != TASK_WORKING);
    }
    enum task task = fence_step(&cutover->fence, context, GOAL_HOLD, true);
    if (task == TASK_DONE) {
        attempt_note(cutover, "held", 1);
        // The thread that writes outcomes sleeps out its old interval.
        uint64_t batch_ms = fence_batch_ms(context);
        cutover->held_until_ms =
            context->now_ms +
            longer(cutover->apache->has_popped ? REVIVE_SETTLE_MS : TIMERS_SETTLE_MS,
                   batch_ms == 0 ? 0 : batch_ms + BATCH_SETTLE_MS);
    }
    return step_enter_after(cutover, task, CUTOVER_CATCH_UP);
}

/* --- The write pause ---------------------------------------------------------------------- */

enum task run_stop(struct cutover *cutover)
{
    struct context *context = cutover->context;
    context->unthrottled = true;
    if (!notes_are_written(context)) {
        return TASK_WORKING;
    }
    if (context->apache && cutover->stage == 0) {
        cutover->wait_until_ms = context->now_ms + DECISIONS_MS;
        return step_advance_by(cutover, fence_step(&cutover->fence, context, GOAL_CLOSE, true));
    }
    // Release 0.3 noted no position, and may have stopped the source already.
    if (context->apache && json_object_get(attempt_notes(cutover), "position") != NULL &&
        json_object_get(attempt_notes(cutover), "closed") == NULL) {
        note_reach(cutover);
        attempt_note(cutover, "closed", 1);
        return TASK_WORKING;
    }
    if (context->now_ms < cutover->wait_until_ms) {
        return TASK_WORKING;
    }
    return step_enter_after(cutover,
                            context->apache ? fence_step(&cutover->fence, context, GOAL_STOP, true)
                                            : step_fence_raftmq(cutover, "fenced"),
                            CUTOVER_PROVE);
}

/* The first half of the proof; run_confirm() must find the same. */
enum task run_prove(struct cutover *cutover)
{
    struct context *context = cutover->context;
    if (cutover->stage == 0) {
        cutover->wait_until_ms = context->now_ms + STILL_MS;
        return step_advance_by(cutover, check_fence(cutover));
    }
    if (cutover->stage > 1 || !context->apache) {
        return step_enter_after(cutover, step_reach(cutover, MIRROR_DRAINING),
                                cutover->follower != NULL ? CUTOVER_SETTLE : CUTOVER_DRAIN);
    }
    enum task task = context->now_ms < cutover->wait_until_ms
                         ? TASK_WORKING
                         : read_position(cutover, &cutover->position);
    if (task != TASK_DONE || cutover->position >= 0) {
        return step_advance_by(cutover, task);
    }
    cutover->wait_until_ms = context->now_ms + STILL_MS;
    return ++cutover->undispatched < UNDISPATCHED_MAX
               ? TASK_WORKING
               : task_fail(context, "the source does not finish indexing its messages");
}

enum task run_drain(struct cutover *cutover)
{
    switch (cutover->stage) {
    case 0:
        return step_advance_by(cutover, copy_metadata(cutover));
    case 1:
        return step_advance_by(cutover, step_await(cutover, &cutover->copy->copier.catch_ups));
    case 2:
        return step_advance_by(cutover, step_await(cutover, &cutover->copy->continuity.rounds));
    default:
        return step_enter_after(cutover, step_reach(cutover, MIRROR_CARRYING), CUTOVER_CARRY);
    }
}

enum task run_carry(struct cutover *cutover)
{
    struct context *context = cutover->context;
    struct offsets *offsets = &cutover->copy->offsets;
    switch (cutover->stage) {
    case 0:
        return step_advance_by(cutover, carry_pending(cutover, true));
    case 1:
        // Only now, or a promotion in between would skip what is unacknowledged. A round for Apache
        // has begun with the offsets.
        offsets->mode = OFFSETS_EXACT;
        return step_advance_by(cutover,
                               context->apache ? TASK_DONE : step_await(cutover, &offsets->rounds));
    default:
        return offsets->rejected > 0
                   ? task_fail(context, "%s", context->problems[PART_OFFSETS].text)
                   : step_enter_after(cutover, step_reach(cutover, MIRROR_VERIFYING),
                                      CUTOVER_VERIFY);
    }
}

enum task run_verify(struct cutover *cutover)
{
    struct context *context = cutover->context;
    struct copy *copy = cutover->copy;
    if (cutover->stage == 0) {
        // raftmq has no one position that shows a change, so its queues are asked again.
        return step_advance_by(
            cutover, context->apache ? TASK_DONE : step_await(cutover, &copy->copier.sweeps));
    }
    if (cutover->stage == 1) {
        return step_advance_by(cutover, verifier_step(&cutover->verifier, context, copy, true));
    }
    if (cutover->stage == 2) {
        return step_advance_by(cutover, check_offsets(cutover));
    }
    // A fenced Apache broker still takes consumers' offsets.
    copy->offsets.held = true;
    enum task task = copy->offsets.state != OFFSETS_IDLE
                         ? TASK_WORKING
                         : readback_step(&cutover->readback, context, copy, cutover->apache);
    copy->offsets.held = task == TASK_WORKING;
    return step_enter_after(cutover, task, CUTOVER_CONFIRM);
}

/* TASK_DONE if the source's commit log ends where it did. */
static enum task confirm_position(struct cutover *cutover)
{
    int64_t position;
    enum task task = read_position(cutover, &position);
    if (task != TASK_DONE || position == cutover->position) {
        return task;
    }
    // A write that had passed the broker's checks before the fence.
    return ++cutover->drains < DRAINS_MAX
               ? step_enter(cutover, CUTOVER_PROVE)
               : task_fail(cutover->context,
                           "the source goes on storing messages despite the fence");
}

/* `migrate unfence` reads the note after it has restored the source, and this looks at the source
 * after it has written the note. So one of the two sees the other. */
static enum task announce_switch(struct cutover *cutover)
{
    enum task task =
        fence_note_step(&cutover->note, cutover->context, &cutover->copy->source, NOTE_SWITCHING);
    return task == TASK_FAILED && ++cutover->tries < NOTE_TRIES_MAX ? TASK_WORKING : task;
}

/* It comes last, so that a cut-over that fails a check has deleted nothing. Apache's retention is
 * not repeated: a migration may be meant to keep more. */
static enum task repeat_deletions(struct cutover *cutover)
{
    return fronts_trim(&cutover->fronts, cutover->context, &cutover->copy->copier,
                       json_get_bool(cutover->ledger->status, "retentionPaused", false));
}

enum task run_confirm(struct cutover *cutover)
{
    bool noted = json_object_get(attempt_notes(cutover), "noted") != NULL;
    if (attempt_has_claimed(cutover) && step_check_claim(cutover) == TASK_FAILED) {
        return TASK_FAILED;
    }
    if (cutover->stage == 0 || (cutover->stage == 2 && !cutover->context->apache) ||
        (cutover->stage == 3 && noted)) {
        return step_advance_by(cutover, check_fence(cutover));
    }
    if (cutover->stage == 1) {
        return step_advance_by(cutover, cutover->context->apache ? confirm_position(cutover)
                                                                 : repeat_deletions(cutover));
    }
    if (cutover->stage == 2 && noted) {
        return step_advance_by(cutover, announce_switch(cutover));
    }
    attempt_note_pause(cutover);
    return step_enter(cutover, CUTOVER_SWITCH);
}

enum task run_switch_over(struct cutover *cutover)
{
    step_reach(cutover, MIRROR_SWITCHING); // follow_phase() goes on.
    return TASK_WORKING;
}
