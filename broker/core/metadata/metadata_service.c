#include "broker/core/metadata/metadata_service.h"

#include "broker/core/broker.h"
#include "broker/core/metadata/queue_drains.h"
#include "broker/core/metadata/remains_requests.h"
#include "broker/core/metadata/route_changes.h"
#include "broker/core/metadata/system_topics.h"

#include <stdlib.h>

static void on_open(struct broker *broker)
{
    struct metadata_state *state = broker->metadata = mem_zalloc(sizeof *state);
    route_replies_init(&state->route_replies);
    state->queue_drains = queue_drains_new();
    state->remains_requests = remains_requests_new();
    broker->route_changes = mem_zalloc(sizeof *broker->route_changes);
    retention_init(&broker->retention, broker);
}

static void on_turn(struct broker *broker)
{
    route_replies_turn(broker);
    remains_requests_turn(broker);
}

static void on_tick(struct broker *broker)
{
    queue_drains_tick(broker);
    retention_tick(&broker->retention);
}

static void on_lead(struct broker *broker)
{
    system_topics_propose(broker);
    queue_drains_on_leading(broker);
}

static void on_close(struct broker *broker)
{
    struct metadata_state *state = broker->metadata;
    remains_requests_free(broker);
    route_replies_close(&state->route_replies);
    topic_changes_close(&state->topic_changes);
    queue_drains_free(state->queue_drains);
    state->queue_drains = NULL;
    route_changes_free(broker->route_changes);
    broker->route_changes = NULL;
}

const struct service metadata_service = {on_open, on_turn, NULL, on_tick, NULL,
                                         on_lead, NULL,    NULL, on_close};
