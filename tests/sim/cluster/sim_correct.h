/* Applications without any mistake (--correct), which must never need an operator.
 *
 * The bank's instances share one producer group and the guide's checker. They send to a busy topic
 * and a rare one, and are redeployed, killed and frozen. The broker has its default number of
 * checks. The rule has no excuse: no transaction expires, every committed transfer arrives, and
 * once the faults have ended, the diagnosis has no finding about an application. */
#ifndef TESTS_SIM_CLUSTER_SIM_CORRECT_H
#define TESTS_SIM_CLUSTER_SIM_CORRECT_H

#include "tests/sim/cluster/sim_client.h"
#include "tests/sim/cluster/sim_excuses.h"

#define SIM_RARE_TOPIC "rare"

enum { SIM_CORRECT_FINDING_DELAY_MS = 4000 };

/* Turns a drawn plan into one with correct applications. */
void sim_correct_draw(struct sim_plan *plan);

/* Sometimes begins an orderly stop of the instance, after which it starts again. */
void sim_correct_redeploy(struct sim_client *client);
/* Sometimes freezes the instance between its local transaction and its report of the outcome. */
void sim_correct_freeze(const struct sim_client *client);
/* Call this when the faults end. One instance stays frozen for longer than all checks take. */
void sim_correct_freeze_one(const struct sim_plan *plan);

/* Checks the rule on a cluster at rest. Returns the number of diagnoses that it made. */
uint64_t sim_correct_audit(const struct sim_plan *plan, const struct sim_excused *excused);

#endif
