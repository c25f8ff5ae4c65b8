/* The agent's nameserver role. The directory polls every real nameserver for the replicas of each
 * broker group, and forwards applications' queries.
 *
 * Queries keep going to one nameserver, unless another is more up to date about the masters. A
 * query that is not answered soon also goes to the next nameserver, and the first response counts.
 * Loop thread only. */
#ifndef ADMIN_AGENT_DIRECTORY_H
#define ADMIN_AGENT_DIRECTORY_H

#include "admin/agent/agent.h"
#include "admin/agent/replicas.h"

/* Returns NULL if the agent cannot listen on its address. */
struct agent_directory *agent_directory_open(struct agent *agent);
/* `troubled` means that a master is not serving; the nameservers are then polled more often. */
void agent_directory_tick(struct agent_directory *directory, bool troubled);
/* Returns the nameservers that answered their last poll, or all of them if none did. */
nameserver_set agent_directory_heard(const struct agent_directory *directory);
/* Closing stops all activity. Free the directory once the loop has returned. */
void agent_directory_close(struct agent_directory *directory);
void agent_directory_free(struct agent_directory *directory);

#endif
