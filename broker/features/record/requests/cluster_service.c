#include "broker/features/record/requests/cluster_service.h"

#include "broker/core/broker.h"
#include "broker/core/hooks.h"
#include "broker/features/record/record.h"
#include "broker/features/record/requests/controller.h"
#include "broker/features/record/requests/record_sync.h"

static void on_open(struct broker *broker)
{
    struct cluster_state *state = broker->cluster = mem_zalloc(sizeof *state);
    state->record_sync = record_sync_new(broker);
    catch_up_init(&state->catch_up);
    broker->controller = controller_new(broker);
    broker->group_state = GROUP_ACTIVE;
}

static void on_turn(struct broker *broker)
{
    deletions_turn(broker);
    ordered_topics_turn(broker);
    catch_up_turn(broker);
}

static void on_flush(struct broker *broker)
{
    record_sync_turn(broker->cluster->record_sync);
}

static void on_tick(struct broker *broker)
{
    record_sync_tick(broker->cluster->record_sync);
    ordered_topics_tick(broker);
    controller_tick(broker->controller);
}

static void on_lead(struct broker *broker)
{
    broker->cluster->record_current = false;
    catch_up_on_leading(broker);
}

static void on_follow(struct broker *broker)
{
    broker->cluster->record_current = false;
}

static void on_stop(struct broker *broker)
{
    catch_up_turn(broker);
}

static void on_close(struct broker *broker)
{
    record_sync_free(broker->cluster->record_sync);
    broker->cluster->record_sync = NULL;
    controller_free(broker->controller);
    broker->controller = NULL;
}

bool record_is_current(const struct broker *broker)
{
    return broker->cluster->record_current;
}

const struct service cluster_service = {on_open, on_turn,   on_flush, on_tick, NULL,
                                        on_lead, on_follow, on_stop,  on_close};
