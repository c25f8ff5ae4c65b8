/* Requests that wait out a node's freeze, as the last scene of --unlogged.
 *
 * A consumer gives up a commit and an unlock at a frozen leader or follower, over an old connection
 * and over one that waits to be accepted. At the other nodes it goes on and locks again. The thaw
 * lowers no offset and frees no lock, and a late commit that is a rise still counts. In half of the
 * rounds, the frozen node's clocks stand still. */
#ifndef TESTS_SIM_CLUSTER_SIM_THAWS_H
#define TESTS_SIM_CLUSTER_SIM_THAWS_H

/* The story's topic must have messages, and all nodes must be well. */
void sim_thaws_run(void);

#endif
