#include "broker/core/manage/manage_service.h"

#include "broker/core/broker.h"
#include "broker/core/manage/withdrawals.h"

static void on_open(struct broker *broker)
{
    struct manage_state *state = broker->manage = mem_zalloc(sizeof *state);
    route_waits_init(&state->route_waits);
    state->withdrawals = withdrawals_new();
}

static void on_turn(struct broker *broker)
{
    client_announce(broker);
    route_waits_turn(broker);
}

static void on_tick(struct broker *broker)
{
    withdrawals_tick(broker);
}

static void on_lead(struct broker *broker)
{
    withdrawals_on_leading(broker);
}

static void on_close(struct broker *broker)
{
    route_waits_close(&broker->manage->route_waits);
    withdrawals_free(broker->manage->withdrawals);
}

const struct service manage_service = {on_open, on_turn, NULL, on_tick, NULL,
                                       on_lead, NULL,    NULL, on_close};
