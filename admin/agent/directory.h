/* The agent as a nameserver: it passes applications' queries on, and polls for the masters.
 *
 * It stays with one nameserver, since two may disagree. A query that is not answered soon also goes
 * to the next, and the first response counts. Loop thread only. */
#ifndef ADMIN_AGENT_DIRECTORY_H
#define ADMIN_AGENT_DIRECTORY_H

#include "admin/agent/agent.h"

/* NULL if it cannot listen. */
struct agent_directory *agent_directory_open(struct agent *agent);
/* `troubled`: a master does not serve, so the nameserver that names it may be cut off. */
void agent_directory_tick(struct agent_directory *directory, bool troubled);
/* As agent_close() and agent_free(). */
void agent_directory_close(struct agent_directory *directory);
void agent_directory_free(struct agent_directory *directory);

#endif
