/* The agent as a nameserver: it polls every nameserver for the replicas, and passes applications'
 * queries on.
 *
 * Queries stay with one nameserver, as long as no other knows more of the masters. One that is not
 * answered soon also goes to the next, and the first response counts. Loop thread only. */
#ifndef ADMIN_AGENT_DIRECTORY_H
#define ADMIN_AGENT_DIRECTORY_H

#include "admin/agent/agent.h"
#include "admin/agent/replicas.h"

/* NULL if it cannot listen. */
struct agent_directory *agent_directory_open(struct agent *agent);
/* `troubled`: a master does not serve, so news of another is urgent. */
void agent_directory_tick(struct agent_directory *directory, bool troubled);
/* Those that answered their last poll, or all if none did. */
nameserver_set agent_directory_heard(const struct agent_directory *directory);
/* As agent_close() and agent_free(). */
void agent_directory_close(struct agent_directory *directory);
void agent_directory_free(struct agent_directory *directory);

#endif
