/* Between sim_ledger.c (logs, leaders, what clients are told) and sim_ledger_model.c (queues and
 * transactions as the log says). */
#ifndef TESTS_SIM_CLUSTER_SIM_LEDGER_INTERNAL_H
#define TESTS_SIM_CLUSTER_SIM_LEDGER_INTERNAL_H

#include "tests/sim/cluster/sim_ledger.h"

void ledger_model_apply(struct ledger_group *group, const struct ledger_entry *entry);
void ledger_model_close(struct ledger_group *group);

bool ledger_queue_exists(const struct ledger_group *group, struct slice topic, int32_t queue_id);
/* A removed queue takes no message, but is still consumed. */
bool ledger_queue_existed(const struct ledger_group *group, struct slice topic, int32_t queue_id);
/* A message becomes visible. Copies item. */
void ledger_append(struct ledger_group *group, struct slice topic, int32_t queue_id,
                   const struct ledger_item *item);
/* A client's message is in the log once more. */
void ledger_count_copy(struct ledger_group *group, uint64_t id);

/* sim_ledger_delay.c. Positions are those of the operations' bodies; of a FIRE, of its header. */
void ledger_apply_delayed(struct ledger_group *group, const struct operation *operation,
                          uint64_t position);
void ledger_apply_fire(struct ledger_group *group, const struct operation_fire *fire,
                       uint64_t position);
void ledger_apply_fire_due(struct ledger_group *group, const struct operation_fire_due *fire,
                           uint64_t position);
void ledger_apply_recall(struct ledger_group *group, const struct operation_recall *recall);
void ledger_apply_revoke(struct ledger_group *group, const struct operation_revoke *revoke);
/* When a delay that begins now ends. */
uint64_t ledger_delay_end(const struct ledger_group *group, const struct delay *delay);
/* Copies what. */
void ledger_delay_begin(struct ledger_group *group, const struct ledger_delayed *what);
void ledger_delays_close(struct ledger_group *group);

/* sim_ledger_unique.c */
/* Does only the window of an earlier feature level have its key, and nobody compared the two? */
bool ledger_lacks_comparison(const struct ledger_group *group, const struct operation *operation,
                             const struct message *message);
/* Was it stored in its topic less than a window ago? If not, it is now, at this position. */
bool ledger_recognises(struct ledger_group *group, const struct message *message,
                       uint64_t position);
void ledger_recognised_close(struct ledger_group *group);
/* A topic's window; 0 without. */
uint32_t ledger_window(const struct ledger_group *group, struct slice topic);

/* sim_ledger_claim.c */

struct message;

void ledger_half_stored(const struct ledger_group *group, struct ledger_half *half);
/* Opens or resumes a claim; false if the half message cannot claim. */
bool ledger_open_claim(struct ledger_group *group, struct ledger_half *half);
/* The operation at `position` expires a pending half message. */
void ledger_expire(struct ledger_group *group, struct ledger_half *half, uint64_t position);
void ledger_apply_halt(struct ledger_group *group, const struct operation_expire *expire,
                       uint64_t position);
void ledger_apply_peer(struct ledger_group *group, const struct operation_peer *peer);
void ledger_topic_created(struct ledger_group *group, struct slice topic);
/* Its queues go, and its delayed messages leave it. */
void ledger_topic_deleted(struct ledger_group *group, struct slice topic);
void ledger_apply_claim(struct ledger_group *group, const struct operation_claim *claim);

/* End an open half message as a duplicate, and check that a twin is left to deliver it. */
void ledger_drop_twin(struct ledger_group *group, struct ledger_half *half);

/* The half message is about to be committed at `position`: check that no twin was. */
void ledger_check_once(struct ledger_group *group, struct ledger_half *half, uint64_t position);

void ledger_check_anew(struct ledger_group *group, struct ledger_half *half, uint64_t checked_ms);
/* Stores a copy of `named`, which is found instead of `before` (may be NULL) from now on. */
struct ledger_half *ledger_half_add(struct ledger_group *group, const struct ledger_half *named,
                                    const struct message *message, struct ledger_half *before);

/* sim_ledger_review.c */
/* Fills in what tells it from other half messages. */
void ledger_half_name(const struct ledger_group *group, const struct message *message,
                      struct ledger_half *half);
/* Its twin in the group, among those of a rule; NULL. */
struct ledger_half *ledger_same_half(const struct ledger_group *group,
                                     const struct ledger_half *half, uint32_t rule);
/* Does its sender's commit have to claim? */
bool ledger_is_contested(const struct ledger_group *group, const struct ledger_half *half);
/* False if the END is to decide. */
bool ledger_take_provisional(struct ledger_group *group, struct ledger_half *half,
                             const struct operation_end *end);
void ledger_apply_review(struct ledger_group *group, const struct operation *operation,
                         uint64_t position);

/* sim_ledger_pop.c */
void ledger_apply_pop(struct ledger_group *group, const struct operation_pop *pop);
/* Ends the delivery; false if it is not the last one of a message that is due. */
bool ledger_pop_give_up(struct ledger_group *group, const struct operation_dead_letter *letter);
void ledger_apply_ack(struct ledger_group *group, const struct operation_ack *ack);
void ledger_apply_release(struct ledger_group *group, const struct operation_release *release);
void ledger_apply_invisible(struct ledger_group *group,
                            const struct operation_invisible *invisible);
bool ledger_is_popped(const struct ledger_group *group, struct slice consumers,
                      const struct ledger_queue *queue, size_t offset);
/* Messages have gone from the front of queues. */
void ledger_pops_cut(struct ledger_group *group);
void ledger_pops_close(struct ledger_group *group);

/* Where a consumer group stands; -1: it never said. */
int64_t ledger_offset_find(const struct ledger_group *group, struct slice consumers,
                           struct slice topic, int32_t queue_id);
void ledger_offset_set(struct ledger_group *group, struct slice consumers, struct slice topic,
                       int32_t queue_id, int64_t offset);

/* A CUT up to `wanted` applies, as the entry at that position. */
void ledger_cut(struct ledger_group *group, uint64_t wanted, uint64_t entry_position);
/* The operation at `from` makes the message that was first stored at `position` visible. */
void ledger_refer(struct ledger_group *group, uint64_t position, uint64_t from);
/* `position` is that of the operation's body. */
void ledger_relocate(struct ledger_group *group, const struct operation *operation,
                     uint64_t position);
void ledger_cuts_close(struct ledger_group *group);

/* Attempts before a half may be given up. */
uint32_t ledger_check_max(void);

/* sim_ledger_serial.c: whether an operation is applied. `rest` stands behind it. */
bool ledger_serial_admits(struct ledger_group *group, const struct operation *operation,
                          struct entry_reader rest);
void ledger_serials_close(struct ledger_group *group);

#endif
