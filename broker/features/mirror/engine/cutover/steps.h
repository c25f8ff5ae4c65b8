/* Inside the cut-over: the function of each state, and what they share. Such a function runs in
 * every turn until it enters another state; TASK_FAILED aborts. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_STEPS_H
#define BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_STEPS_H

#include "broker/features/mirror/engine/cutover/cutover.h"

/* The notes' "cutover", or NULL; beside what fence.h names, it has bootMs, noted, verifiedMs,
 * claiming, claimed, position, storedMs, closed, fencedMs, owner, decidedMs, takeOver and retired.
 */
json_t *attempt_notes(const struct cutover *cutover);
void attempt_note(struct cutover *cutover, const char *key, int64_t value);
/* Before the source is stopped. */
void attempt_note_fence(struct cutover *cutover);
/* Whether the source may have been stopped. */
bool attempt_has_fenced(const struct cutover *cutover);
bool attempt_has_claimed(const struct cutover *cutover);
/* Whether it must claim the source before it fences. */
bool attempt_lacks_claim(const struct cutover *cutover);
int64_t attempt_wall_ms(const struct cutover *cutover);
void attempt_note_pause(struct cutover *cutover);

enum task step_enter(struct cutover *cutover, enum cutover_state state);
/* Runs the stages of a state in their order: `ready` ends the current one. */
enum task step_advance(struct cutover *cutover, bool ready);
enum task step_advance_by(struct cutover *cutover, enum task task);
enum task step_enter_after(struct cutover *cutover, enum task task, enum cutover_state state);
enum task step_await(struct cutover *cutover, struct rounds *rounds);
enum task step_reach(struct cutover *cutover, enum mirror_phase phase);
/* TASK_FAILED if the source rejects the request for good. */
enum task step_ask_source(struct cutover *cutover, struct draft *draft, const char *what);
enum task step_fence_raftmq(struct cutover *cutover, const char *state);
enum fence_holder { HELD_BY_NOBODY, HELD_BY_US, HELD_BY_RIVAL, HELD_BY_SUCCESSOR };
struct source_fence {
    enum fence_holder holder;
    int64_t started_ms; /* When the source began as a mirror itself; 0: it never did. */
};
/* Sets *out with TASK_DONE. */
enum task step_read_raftmq_fence(struct cutover *cutover, struct source_fence *out);
/* TASK_FAILED unless the source's fence has that holder. */
enum task step_check_raftmq_fence(struct cutover *cutover, enum fence_holder expected);
/* TASK_FAILED unless the last round of the metadata found this mirror's claim. */
enum task step_check_claim(struct cutover *cutover);
/* TASK_FAILED if the last look found that a nameserver of the source would keep its route. */
enum task step_check_route(struct cutover *cutover);
/* Withdraws all POP records, and the half messages and delays: `all`, or those that were lost. */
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
