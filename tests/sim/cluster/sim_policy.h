/* Checks that nothing is deleted but by the stated policy (docs/reference/retention.md), judged by
 * true time and by the space that a deletion frees, and that one wrong clock does not move the
 * log's time. */
#ifndef TESTS_SIM_CLUSTER_SIM_POLICY_H
#define TESTS_SIM_CLUSTER_SIM_POLICY_H

struct sim_host;

void policy_open(void);
void policy_close(void);

/* This host's clock is no longer right. Once that is so of two nodes, true time judges no more. */
void policy_note_wrong_clock(const struct sim_host *host);

#endif
