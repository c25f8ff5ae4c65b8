/* Calls the product's functions of invariants, and ends the run at a broken one. A replica's life
 * cycle and batches are checked after each callback of its loop. Transactions change only when the
 * store is loaded or an entry is applied, so they are checked then. */
#ifndef TESTS_SIM_CLUSTER_SIM_INVARIANTS_H
#define TESTS_SIM_CLUSTER_SIM_INVARIANTS_H

struct broker;

void sim_invariants_on_applied(const struct broker *broker);

#endif
