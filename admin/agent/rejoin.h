/* Makes a Java consumer repeat its heartbeat, which the agent has lost in a restart.
 *
 * Left alone, it sends the next in up to 30 s, and brokers reject its pulls or give its queues to
 * others until then. It also sends one whenever a rebalance changes its queues. So the agent starts
 * a rebalance, in which the consumer finds that it is no member. Loop thread only. */
#ifndef ADMIN_AGENT_REJOIN_H
#define ADMIN_AGENT_REJOIN_H

#include "admin/agent/agent.h"

/* For each request on a connection that has carried no heartbeat. *prompted_ms belongs to that
 * connection, and is 0 at first. */
void rejoin_prompt(struct agent *agent, struct conn *application, const struct command *request,
                   uint64_t *prompted_ms);

/* A consumer ignores the rejection that stands for a group without members, and an empty list too.
 * Soon after a prompt, this turns the response into a list that it cannot find itself in. */
void rejoin_amend(const struct agent *agent, int32_t request_code, struct command *response);

#endif
