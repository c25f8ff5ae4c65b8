/* Checks what retention spares: nothing owed is lost before its time, nothing is copied that
 * nobody waited for, and the space of finished messages returns. */
#ifndef TESTS_SIM_CLUSTER_SIM_SPARING_H
#define TESTS_SIM_CLUSTER_SIM_SPARING_H

#include "tests/sim/cluster/sim_ledger_work.h"
#include "tests/sim/cluster/sim_plan.h"

/* Turns sparing on in a drawn plan. */
void sim_sparing_draw(struct sim_plan *plan);
/* Borrows plan. */
void sim_sparing_open(const struct sim_plan *plan);

/* An operator asks for this retention of the topic; UINT64_MAX: unlimited. */
void sim_sparing_note_retention(struct slice topic, uint64_t kept_ms);

/* Retention deletes unfinished work, whose age counts from this log time. */
void sim_sparing_check_loss(const struct ledger_group *group, const struct work_owner *owner,
                            uint64_t since_ms);
/* A subscription that the log last saw served at that time is owed nothing new from now on. */
void sim_sparing_check_lapse(const struct ledger_group *group, const struct work_owner *owner,
                             uint64_t served_ms);
/* A SPARE packs the queue's messages up to `end`. */
void sim_sparing_check_needed(const struct ledger_group *group, const struct ledger_queue *queue,
                              size_t end);
/* What has yet to give its space back; NULL: nothing. Call once the lite topics are consumed. */
const char *sim_sparing_left(const struct ledger_group *group, const struct machine *machine);

#endif
