/* The cut-over's internals: one run_*() function for each state, and their shared helpers. The
 * engine calls the current state's function repeatedly until it enters another state; TASK_FAILED
 * aborts the cut-over. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_STEPS_H
#define BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_STEPS_H

#include "broker/features/mirror/engine/cutover/cutover.h"

/* Returns the logged state of the current attempt, which is "cutover" in the engine's notes; or
 * NULL. Besides the members that fence.h names, it has bootMs, noted, verifiedMs, claiming,
 * claimed, held, position, storedMs, closed, fencedMs, owner, decidedMs, takeOver and retired. */
json_t *attempt_notes(const struct cutover *cutover);
void attempt_note(struct cutover *cutover, const char *key, int64_t value);
/* Records that this attempt is about to stop the source's writes. Call it before stopping them. */
void attempt_note_fence(struct cutover *cutover);
/* Whether this attempt may have stopped the source's writes. */
bool attempt_has_fenced(const struct cutover *cutover);
bool attempt_has_claimed(const struct cutover *cutover);
/* Whether the logged phase is before the switch, and shows neither an abort nor a promotion. */
bool attempt_is_open(const struct cutover *cutover);
/* Whether this attempt must still claim the source (steps_claim.c) before it may stop its
 * writes. */
bool attempt_lacks_claim(const struct cutover *cutover);
int64_t attempt_wall_ms(const struct cutover *cutover);
void attempt_note_pause(struct cutover *cutover);

enum task step_enter(struct cutover *cutover, enum cutover_state state);
/* A state runs as numbered stages. This moves on to the next stage if `ready` is true. */
enum task step_advance(struct cutover *cutover, bool ready);
enum task step_advance_by(struct cutover *cutover, enum task task);
enum task step_enter_after(struct cutover *cutover, enum task task, enum cutover_state state);
enum task step_await(struct cutover *cutover, struct rounds *rounds);
enum task step_reach(struct cutover *cutover, enum mirror_phase phase);
/* Sends a request to the source's master, and retries it. Returns TASK_FAILED if the rejection is
 * permanent. */
enum task step_ask_source(struct cutover *cutover, struct draft *draft, const char *what);
enum task step_fence_raftmq(struct cutover *cutover, const char *state);
enum fence_holder { HELD_BY_NOBODY, HELD_BY_US, HELD_BY_RIVAL, HELD_BY_SUCCESSOR };
struct source_fence {
    enum fence_holder holder;
    /* When the source itself began to mirror another broker; 0 if it never did. */
    int64_t started_ms;
};
/* Asks a raftmq source which cut-over has fenced it. Sets *out when it returns TASK_DONE. */
enum task step_read_raftmq_fence(struct cutover *cutover, struct source_fence *out);
/* Returns TASK_FAILED unless the raftmq source's fence is held by `expected`. */
enum task step_check_raftmq_fence(struct cutover *cutover, enum fence_holder expected);
/* Returns TASK_FAILED unless the last metadata round found the consumer group by which this mirror
 * claims the source. */
enum task step_check_claim(struct cutover *cutover);
/* Returns TASK_FAILED if the last check found a nameserver that would keep routing clients to the
 * source. */
enum task step_check_route(struct cutover *cutover);
/* Removes the copied pops from the local group. It also removes the copied half messages and
 * delays: all with `all`, and otherwise only those that the group has lost. */
enum task step_withdraw(struct cutover *cutover, bool all);
void step_follow_offsets(struct cutover *cutover);

enum task run_inspect(struct cutover *cutover);
enum task run_clear(struct cutover *cutover);
enum task run_catch_up(struct cutover *cutover);
enum task run_compare(struct cutover *cutover);
enum task run_scan(struct cutover *cutover);
enum task run_claim(struct cutover *cutover);
enum task run_survey(struct cutover *cutover);
enum task run_hold(struct cutover *cutover);
enum task run_stop(struct cutover *cutover);
enum task run_prove(struct cutover *cutover);
enum task run_drain(struct cutover *cutover);
enum task run_carry(struct cutover *cutover);
enum task run_verify(struct cutover *cutover);
enum task run_confirm(struct cutover *cutover);
enum task run_switch_over(struct cutover *cutover);
enum task run_audit(struct cutover *cutover);
enum task run_settle(struct cutover *cutover);
enum task run_take_over(struct cutover *cutover);
enum task run_route(struct cutover *cutover);
enum task run_retire(struct cutover *cutover);
enum task run_follow(struct cutover *cutover);
enum task run_give_up(struct cutover *cutover);
enum task run_restore(struct cutover *cutover);
enum task run_release(struct cutover *cutover);
enum task run_withdraw_all(struct cutover *cutover);
enum task run_aborted(struct cutover *cutover);

#endif
