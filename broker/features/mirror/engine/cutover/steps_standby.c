/* The steps of a standby's cut-over or promotion, from the operator's command until its members
 * take over their copies of the source's log (decision 0099). */
#include "broker/features/mirror/engine/cutover/steps.h"
#include "common/base/cluster/lineage.h"
#include "common/base/min_max.h"

#include <inttypes.h>

enum {
    /* How long to wait for members beyond a majority. A member that misses the takeover resyncs. */
    MEMBER_WAIT_MS = 3000,
    /* A cut-over aborts if the members' copies have not caught up after this time. */
    PAUSE_MAX_MS = 30000,
    /* A cut-over aborts if no majority has a copy, and copying makes no progress for this time. */
    SEED_WAIT_MS = 30000,
    REPEAT_MS = 50,
};

/* Returns TASK_DONE once a read that began after the first call has brought some member's copy to
 * the end of the source's log. */
static enum task catch_up(struct cutover *cutover)
{
    struct context *context = cutover->context;
    struct follower_engine *follower = cutover->follower;
    const struct slice diverged = json_get_text(context->notes, "diverged");
    if (diverged.size > 0) {
        return task_fail(context, "%.*s", SLICE_ARGS(diverged));
    }
    if (cutover->ticket == 0) {
        cutover->ticket = follower->upstream.begun + 1;
        follower->upstream.due_ms = 0;
        context->again = true;
    }
    if (follower->upstream.caught_up < cutover->ticket) {
        return TASK_WORKING;
    }
    cutover->ticket = 0;
    return TASK_DONE;
}

static enum task await_clean(struct cutover *cutover, struct rounds *rounds, const char *finding)
{
    struct context *context = cutover->context;
    const struct follower_engine *follower = cutover->follower;
    if (follower->upstream.verdict >= FOLLOW_FOREIGN) {
        return task_fail(context, "the source does not continue the standby's copy");
    }
    if (cutover->audit.state == AUDIT_IDLE && follower_safe(cutover->follower) == NULL &&
        context->now_ms >= follower->progress_ms + SEED_WAIT_MS) {
        return task_fail(context, "no majority of the members holds a copy");
    }
    enum task task = step_await(cutover, rounds);
    return task == TASK_DONE && finding[0] != '\0' ? task_fail(context, "%s", finding) : task;
}

enum task run_audit(struct cutover *cutover)
{
    struct audit *audit = &cutover->audit;
    if (cutover->stage == 1) {
        return step_advance_by(cutover, await_clean(cutover, &audit->inspections, audit->history));
    }
    if (cutover->stage == 2) {
        return step_advance_by(cutover, await_clean(cutover, &audit->comparisons, audit->failure));
    }
    enum task task = catch_up(cutover);
    if (cutover->stage == 0 || task != TASK_DONE) {
        return step_advance_by(cutover, task);
    }
    const struct pump *best = follower_best(cutover->follower);
    if (best != NULL && best->copy.fenced) {
        return task_fail(cutover->context, "the cut-over of another mirror has fenced the source");
    }
    if (step_check_route(cutover) == TASK_FAILED) {
        return TASK_FAILED;
    }
    attempt_note_fence(cutover);
    return step_enter(cutover, CUTOVER_STOP);
}

/* --- The decision ------------------------------------------------------------------------- */

static bool is_level(const struct pump *pump, const void *head)
{
    return pump->copy.stage == COPY_HELD && log_heads_equal(&pump->copy.head, head);
}

static bool is_empty(const struct pump *pump, const void *argument)
{
    (void)argument;
    return pump->copy.stage == COPY_NONE && pump->copy.seed.index == 0;
}

static void decide(struct cutover *cutover, const struct log_head *head)
{
    const struct pump *own = &cutover->follower->pumps[0];
    const json_t *members = json_object_get(own->roster, "members");
    uint64_t epoch = epoch_after(epoch_of(u64_max(head->term, own->copy.term)),
                                 (uint64_t)attempt_wall_ms(cutover));
    json_t *voters = json_array();
    for (size_t i = 0; i < json_array_size(members); i++) {
        if (json_get_bool(json_array_get(members, i), "voter", false)) {
            json_array_append(voters, json_array_get(members, i));
        }
    }
    if (!cutover->promoting) {
        attempt_note_pause(cutover);
    }
    attempt_note(cutover, "decidedMs", attempt_wall_ms(cutover));
    json_object_set_new(attempt_notes(cutover), "takeOver",
                        json_pack("{s:I, s:I, s:b, s:O?, s:o}", "index", (json_int_t)head->index,
                                  "term", (json_int_t)epoch_first_term(epoch), "promoted",
                                  cutover->promoting, "groups",
                                  json_object_get(own->roster, "groups"), "members", voters));
}

/* Promotes a standby whose voters have copied nothing. Like a mirror in that position, it then
 * serves an empty broker group. */
static enum task serve_empty(struct cutover *cutover)
{
    size_t empty = 0;
    FOLLOWER_FOREACH(pump, cutover->follower)
    {
        empty += pump->voter && pump->sight == SIGHT_KNOWN && is_empty(pump, NULL);
        if (pump->sight == SIGHT_KNOWN && pump->copy.seed.index != 0) {
            return task_fail(cutover->context, "the first copy is not whole yet");
        }
    }
    if (empty > 0 && empty == follower_voters(cutover->follower)) {
        step_reach(cutover, MIRROR_DONE);
    }
    return TASK_WORKING;
}

static enum task level_members(struct cutover *cutover)
{
    struct context *context = cutover->context;
    struct follower_engine *follower = cutover->follower;
    const struct pump *best = follower_best(follower);
    const struct pump *own = &follower->pumps[0];
    bool impatient = context->now_ms >= cutover->wait_until_ms;
    if (best != NULL && own->sight == SIGHT_KNOWN &&
        !json_get_bool(own->roster, "changing", true) &&
        follower_agrees(follower, is_level, &best->copy.head, impatient)) {
        if (!cutover->promoting && !best->copy.fenced) {
            return task_fail(context, "the source was unfenced during the cut-over");
        }
        decide(cutover, &best->copy.head);
        return TASK_DONE;
    }
    if (impatient) {
        problem_set(context, PART_CUTOVER, "no majority of the members holds the same copy yet");
    }
    if (!cutover->promoting && context->now_ms >= cutover->wait_until_ms + PAUSE_MAX_MS) {
        return task_fail(context, "no majority of the members holds the same copy");
    }
    return best == NULL && cutover->promoting && impatient ? serve_empty(cutover) : TASK_WORKING;
}

/* Copies the fenced source's last entries. It has a time limit, because neither side serves clients
 * meanwhile. */
static enum task drain(struct cutover *cutover)
{
    struct context *context = cutover->context;
    const char *problem = context->problems[PART_COPY].text;
    enum task task = catch_up(cutover);
    return task == TASK_WORKING && context->now_ms >= cutover->entered_ms + PAUSE_MAX_MS
               ? task_fail(context, "the source's last entries were not copied in time%s%s",
                           problem[0] == '\0' ? "" : ": ", problem)
               : task;
}

enum { SETTLE_DRAIN, SETTLE_HALT, SETTLE_LEVEL, SETTLE_NOTE, SETTLE_CONFIRM };

enum task run_settle(struct cutover *cutover)
{
    struct context *context = cutover->context;
    struct follower_engine *follower = cutover->follower;
    switch (cutover->stage) {
    case SETTLE_DRAIN:
        return step_advance_by(cutover, cutover->promoting ? TASK_DONE : drain(cutover));
    case SETTLE_HALT:
        follower->paused = true;
        if (follower_reads_source(follower)) {
            return TASK_WORKING;
        }
        FOLLOWER_FOREACH(pump, follower)
        {
            pump_refresh(pump);
        }
        cutover->wait_until_ms = context->now_ms + MEMBER_WAIT_MS;
        return step_advance(cutover, true);
    case SETTLE_LEVEL:
        return step_advance_by(cutover, level_members(cutover));
    case SETTLE_NOTE:
        // Log the decision before the phase that makes it final, so that a new leader sees any
        // decision that may become final.
        problem_clear(context, PART_CUTOVER);
        return step_advance(cutover, notes_are_written(context));
    case SETTLE_CONFIRM:
        return step_advance_by(
            cutover, cutover->promoting ? TASK_DONE : step_check_raftmq_fence(cutover, HELD_BY_US));
    default:
        // This phase is final, and the members cannot take over without the decision.
        ASSERT(follower_decision(context) != NULL);
        step_reach(cutover, MIRROR_TAKING_OVER); // follow_phase() enters the next state.
        return TASK_WORKING;
    }
}

/* --- The takeover ------------------------------------------------------------------------- */

static bool is_ready(const struct pump *pump, const void *argument)
{
    (void)argument;
    return pump->copy.stage == COPY_READY;
}

static void tell(struct cutover *cutover, struct pump *pump, enum standby_action action)
{
    struct context *context = cutover->context;
    char what[48];
    struct copy_state copy;
    struct slice text;
    // A member gives up its data only for a prepared copy, and after a majority has prepared.
    ASSERT(action != STANDBY_SWITCH || (cutover->stage > 0 && is_ready(pump, NULL)));
    if ((pump->errand.state == CALL_IDLE && context->now_ms < pump->errand_ms) ||
        !pump_errand(pump, action, &copy, &text)) {
        return;
    }
    // STATUS_MIRROR_PHASE is no problem: the member may not have applied the phase yet, or may have
    // switched already.
    if (!call_ok(&pump->errand) && pump->errand.status != STATUS_MIRROR_PHASE &&
        action == STANDBY_PREPARE) {
        snprintf(what, sizeof what, "prepare the copy on node %" PRIu64, pump->id);
        problem_of_call(context, PART_CUTOVER, &pump->errand, what);
    }
    pump->errand_ms = context->now_ms + (call_ok(&pump->errand) ? RETRY_MS : REPEAT_MS);
    if (call_ok(&pump->errand) && action == STANDBY_PREPARE) {
        pump->errand_ms = 0;
        pump_refresh(pump);
    }
    call_reset(&pump->errand);
    context->again = true;
}

/* Has the voters prepare their copies, and tells them to switch only once a majority is prepared.
 * The old group loses its leader as its members switch, so they must be able to finish without one.
 * The first member to switch supersedes the others. */
enum task run_take_over(struct cutover *cutover)
{
    struct context *context = cutover->context;
    struct follower_engine *follower = cutover->follower;
    uint64_t index = (uint64_t)json_get_i64(follower_decision(context), "index", 0);
    bool impatient = context->now_ms >= cutover->entered_ms + MEMBER_WAIT_MS;
    if (cutover->stage == 0 && follower_agrees(follower, is_ready, NULL, impatient)) {
        FOLLOWER_FOREACH(pump, follower)
        {
            call_reset(&pump->errand);
        }
        step_advance(cutover, true);
    }
    FOLLOWER_FOREACH(pump, follower)
    {
        bool level = pump->copy.stage == COPY_ENDING ||
                     (pump->copy.stage == COPY_HELD && pump->copy.head.index == index);
        if (pump->voter && cutover->stage > 0 && is_ready(pump, NULL)) {
            tell(cutover, pump, STANDBY_SWITCH);
        } else if (pump->voter && cutover->stage == 0 && pump->sight == SIGHT_KNOWN && level) {
            tell(cutover, pump, STANDBY_PREPARE);
        }
    }
    return TASK_WORKING;
}
