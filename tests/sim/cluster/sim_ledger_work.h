/* The ledger's model of unfinished work: who has to finish each message, and what retention has
 * taken from whom. It follows from the log alone, and has no excuses. */
#ifndef TESTS_SIM_CLUSTER_SIM_LEDGER_WORK_H
#define TESTS_SIM_CLUSTER_SIM_LEDGER_WORK_H

#include "broker/machine/consumers/unfinished.h"
#include "tests/sim/cluster/sim_ledger.h"

/* A consumer group reads the topic from now on. */
void ledger_work_reader(struct ledger_group *group, struct slice consumers, struct slice topic);
/* Takes an ITEM, SERVE or LAPSE, or a FEATURE_LEVEL before the level rises. */
void ledger_work_apply(struct ledger_group *group, const struct operation *operation);
/* A reader has finished the messages in [from, to). Accepts a NULL queue. */
void ledger_work_finished(const struct ledger_group *group, struct ledger_queue *queue,
                          int64_t from, int64_t to);
/* A consumer group's offset has changed. */
void ledger_work_moved(struct ledger_group *group, const struct offset_commit *commit);
/* Whether any reader is owed the message, and has yet to finish it. Lite cursors do not count. */
bool ledger_work_awaits(const struct ledger_group *group, const struct ledger_queue *queue,
                        size_t offset);

/* Call these before the deletion, with group->deletion set. */
void ledger_work_delete(struct ledger_group *group, struct ledger_queue *queue, size_t offset);
void ledger_work_drop(struct ledger_group *group, const struct ledger_half *half);
/* A consumer has acknowledged a message that it popped. */
void ledger_work_acknowledged(struct ledger_group *group, const struct operation_ack *ack,
                              const struct delivery *delivery);
/* One message, which was stored at that log time, must be recorded as lost. */
void ledger_work_lose(struct ledger_group *group, const struct work_owner *owner,
                      uint64_t logged_ms);

/* At rest, the machine must have recorded exactly what each owner has lost. */
void ledger_work_compare(const struct ledger_group *group, const char *who,
                         const struct machine *machine);
void ledger_work_close(struct ledger_group *group);

#endif
