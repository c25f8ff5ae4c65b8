/* The steps of a mirror's cut-over, from the operator's command to the switch. */
#include "broker/features/mirror/engine/cutover/steps.h"
#include "common/base/min_max.h"

enum {
    QUICK_ROUND_MS = 1500,
    ROUNDS_BEFORE_ANY = 4, /* After this many catch-up rounds, more will not get any quicker. */
    HELD_ROUND_PERIOD_MS = 2500,
    TIMERS_SETTLE_MS = 300,
    /* One pass of Apache's revive service, which retries unacknowledged pops, lasts up to 4 s. */
    REVIVE_SETTLE_MS = 5000,
    /* How long to wait for writes that the source accepted just before it was fenced. */
    STILL_MS = 100,
    BATCH_SETTLE_MS = 500,
    /* How long producers get to commit or roll back after the source stops taking sends. */
    DECISIONS_MS = 200,
    /* One round finds a difference in the metadata, and the next reads its repair back. */
    METADATA_ROUNDS_MAX = 3,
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

/* Reads the end of Apache's commit log into *out, or -1 if some of the log is not indexed in the
 * queues yet. The broker walks its whole timer wheel for this request, so it is sent rarely. */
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
    if (still && copier_has_unchecked(&cutover->copy->copier)) {
        return TASK_WORKING;
    }
    cutover->standby.with_pops = still;
    enum task task = step_await(cutover, &cutover->standby.rounds);
    // Fail if messages that have ended at the source were kept here, since they would be delivered
    // twice.
    if (task == TASK_DONE && still && cutover->standby.kept) {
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
        // Send all offsets again: a consumer group that was deleted here has lost its offsets,
        // while Apache keeps them.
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
    if (task != TASK_DONE) {
        return task;
    }
    task = fence_inspect(context, call_body(&cutover->call));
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
    // This reset makes the next round copy all of a raftmq source's pending messages again.
    standby_close(&cutover->standby);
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
    // Fail if the master has changed, because the comparisons so far hold only for the old master.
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
    // Repeat until a round is quick and the source's background work has paused. Once its timers
    // are paused, a slow round is no reason to repeat.
    if ((!quick && cutover->held_until_ms == 0) || context->now_ms < cutover->held_until_ms) {
        return step_enter(cutover, CUTOVER_CATCH_UP);
    }
    if (step_check_route(cutover) == TASK_FAILED) {
        return TASK_FAILED;
    }
    // No other mirror shares the fence, and Apache's background work has paused before it.
    ASSERT(!attempt_lacks_claim(cutover));
    ASSERT(!context->apache ||
           (cutover->held_until_ms != 0 && context->now_ms >= cutover->held_until_ms));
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

/* Records how far the source's commit log has come; an abort searches for commits from there on.
 * Call it only before the source is stopped. */
static void note_reach(struct cutover *cutover)
{
    const struct source_reach reach = copier_reach(&cutover->copy->copier, cutover->context);
    int64_t known = json_get_i64(attempt_notes(cutover), "position", cutover->position);
    attempt_note(cutover, "position", i64_max(reach.position, known));
    attempt_note(cutover, "storedMs", reach.time_ms);
}

enum task run_hold(struct cutover *cutover)
{
    struct context *context = cutover->context;
    // The source's settings change only under this attempt's claim, with the old values noted.
    ASSERT(attempt_is_open(cutover) && attempt_has_claimed(cutover));
    ASSERT(json_object_get(attempt_notes(cutover), "members") != NULL);
    if (json_object_get(attempt_notes(cutover), "position") == NULL) {
        note_reach(cutover);
    }
    if (cutover->stage == 0) {
        enum task task =
            fence_note_step(&cutover->note, context, &cutover->copy->source, NOTE_FENCING);
        // Go on without the note; `migrate unfence` then restores Apache's defaults.
        if (task == TASK_FAILED) {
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
        // Also wait out the old batch interval, for which Apache's thread that writes transaction
        // outcomes may still sleep.
        uint64_t batch_ms = fence_batch_ms(context);
        cutover->held_until_ms =
            context->now_ms +
            u64_max(cutover->apache->has_popped ? REVIVE_SETTLE_MS : TIMERS_SETTLE_MS,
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
    // The log knows of the fence before the source does, so that any later leader can lift it.
    ASSERT(attempt_is_open(cutover));
    ASSERT(attempt_has_fenced(cutover));
    if (context->apache && cutover->stage == 0) {
        cutover->wait_until_ms = context->now_ms + DECISIONS_MS;
        return step_advance_by(cutover, fence_step(&cutover->fence, context, GOAL_CLOSE, true));
    }
    // Record the source's position once sends are rejected. An attempt that release 0.3 began has
    // no position and gets none, since it may have stopped the source already.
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

/* Checks that the source is fenced, and reads the end of Apache's commit log. run_confirm() must
 * later find both unchanged. */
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
    // Half messages, delays and pops are final only once the queues have been copied.
    ASSERT(attempt_is_open(cutover) && cutover->copy->copier.catch_ups.completed > 0);
    switch (cutover->stage) {
    case 0:
        return step_advance_by(cutover, carry_pending(cutover, true));
    case 1:
        // Copy exact offsets only after the pops, or a promotion in between would skip
        // unacknowledged messages. For Apache, the previous stage has already read the offsets.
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
        // Read the ends of a raftmq source's queues again, because it has no single position that
        // would reveal a late write.
        return step_advance_by(
            cutover, context->apache ? TASK_DONE : step_await(cutover, &copy->copier.sweeps));
    }
    if (cutover->stage == 1) {
        return step_advance_by(cutover, verifier_step(&cutover->verifier, context, copy, true));
    }
    if (cutover->stage == 2) {
        return step_advance_by(cutover, check_offsets(cutover));
    }
    // Stop copying offsets while they are read back, because a fenced Apache broker still accepts
    // offset commits.
    copy->offsets.held = true;
    enum task task = copy->offsets.state != OFFSETS_IDLE
                         ? TASK_WORKING
                         : readback_step(&cutover->readback, context, copy, cutover->apache);
    copy->offsets.held = task == TASK_WORKING;
    return step_enter_after(cutover, task, CUTOVER_CONFIRM);
}

/* Returns TASK_DONE if the source's commit log still ends where run_prove() found it. */
static enum task confirm_position(struct cutover *cutover)
{
    int64_t position;
    enum task task = read_position(cutover, &position);
    if (task != TASK_DONE || position == cutover->position) {
        return task;
    }
    // The source stored a write that it had accepted before the fence, so repeat the last round.
    return ++cutover->drains < DRAINS_MAX
               ? step_enter(cutover, CUTOVER_PROVE)
               : task_fail(cutover->context,
                           "the source goes on storing messages despite the fence");
}

/* Marks the note at the source's nameservers as "switching". The engine checks the fence after
 * writing this mark, and `migrate unfence` reads the mark after lifting the fence, so at least one
 * of the two sees the other. */
static enum task announce_switch(struct cutover *cutover)
{
    enum task task =
        fence_note_step(&cutover->note, cutover->context, &cutover->copy->source, NOTE_SWITCHING);
    return task == TASK_FAILED && ++cutover->tries < NOTE_TRIES_MAX ? TASK_WORKING : task;
}

/* Whether this engine has copied the final offsets, and its last verification has run to its end. A
 * new leader repeats both, whatever phase it finds. */
static bool is_verified(const struct cutover *cutover)
{
    return cutover->copy->offsets.mode == OFFSETS_EXACT &&
           cutover->verifier.state == VERIFIER_IDLE && !cutover->verifier.overtaken;
}

/* Deletes what a raftmq source has deleted. This comes last, so that a cut-over that fails a check
 * has deleted nothing. Apache's retention is not repeated: a migration may be meant to keep
 * more. */
static enum task repeat_deletions(struct cutover *cutover)
{
    ASSERT(attempt_is_open(cutover) && is_verified(cutover) && !cutover->context->apache);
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
    ASSERT(attempt_is_open(cutover) && is_verified(cutover));
    // Apache's whole commit log was in its queues, or a raftmq source's deletions are repeated.
    ASSERT(cutover->context->apache
               ? cutover->position >= 0
               : cutover->fronts.state == FRONTS_TRIMMING &&
                     cutover->fronts.trimmed == json_array_size(cutover->fronts.trims));
    step_reach(cutover, MIRROR_SWITCHING); // follow_phase() enters the next state.
    return TASK_WORKING;
}
