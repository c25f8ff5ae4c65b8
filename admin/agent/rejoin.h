/* Makes a Java consumer repeat its heartbeat, which the agent has lost in a restart.
 *
 * Otherwise the consumer's next heartbeat comes in up to 30 s, and until then brokers reject its
 * pulls or give its queues to others. A consumer also sends a heartbeat whenever a rebalance
 * changes its queues. So the agent starts a rebalance, in which the consumer finds that it is not a
 * member. Loop thread only. */
#ifndef ADMIN_AGENT_REJOIN_H
#define ADMIN_AGENT_REJOIN_H

#include "admin/agent/agent.h"

/* Call for each request on a connection that has carried no heartbeat. *prompted_ms belongs to that
 * connection, and starts at 0. */
void rejoin_prompt(struct agent *agent, struct conn *application, const struct command *request,
                   uint64_t *prompted_ms);

/* Soon after a prompt, replaces a "no consumer" rejection with a member list that lacks the
 * consumer. A consumer would ignore both the rejection and an empty list. */
void rejoin_amend(const struct agent *agent, int32_t request_code, struct command *response);

#endif
