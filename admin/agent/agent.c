#include "admin/agent/agent.h"

#include "admin/agent/directory.h"
#include "admin/agent/groups.h"
#include "admin/agent/session.h"

/* How long a stopping agent stays open to reject the pulls that consumers are about to send. */
enum { PARTING_MS = 100 };

static void on_tick(uv_timer_t *timer)
{
    struct agent *agent = timer->data;
    bool troubled = false;
    LIST_FOREACH(at, &agent->sessions)
    {
        troubled |= agent_session_tick(CONTAINER_OF(at, struct agent_session, in_agent));
    }
    agent_groups_tick(agent, agent_directory_heard(agent->directory));
    agent_directory_tick(agent->directory, troubled);
}

enum status agent_open(struct agent *agent, const struct agent_options *options)
{
    *agent = (struct agent){.options = *options};
    list_init(&agent->sessions);
    conn_share_init(&agent->share, 2 * (size_t)AGENT_HELD_MAX);
    agent->directory = agent_directory_open(agent);
    if (agent->directory == NULL) {
        return STATUS_IO;
    }
    agent->timer.data = agent;
    ASSERT(uv_timer_init(options->loop, &agent->timer) == 0);
    uv_timer_start(&agent->timer, on_tick, 0, AGENT_TICK_MS);
    return STATUS_OK;
}

bool agent_drain(struct agent *agent)
{
    if (agent->state != AGENT_PARTING) {
        agent->state = agent->open_changes == 0 ? AGENT_PARTING : AGENT_DRAINING;
        agent->parted_ms = agent_now(agent) + PARTING_MS;
    }
    return agent->state == AGENT_PARTING && agent->open_changes == 0 &&
           agent_now(agent) >= agent->parted_ms;
}

void agent_close(struct agent *agent)
{
    agent->state = AGENT_CLOSED;
    uv_close((uv_handle_t *)&agent->timer, NULL);
    LIST_FOREACH(at, &agent->sessions)
    {
        agent_session_free(CONTAINER_OF(at, struct agent_session, in_agent));
    }
    agent_groups_close(agent);
    agent_directory_close(agent->directory);
}

void agent_free(struct agent *agent)
{
    ASSERT(agent->stats.held_bytes == 0 && agent->stats.connections == 0);
    ASSERT(agent->open_changes == 0);
    agent_groups_free(agent);
    agent_directory_free(agent->directory);
}
