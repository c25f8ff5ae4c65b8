#include "broker/core/produce/produce_service.h"

#include "broker/core/broker.h"
#include "broker/core/produce/recaller.h"

static void on_open(struct broker *broker)
{
    struct produce_state *state = broker->produce = mem_zalloc(sizeof *state);
    scheduler_init(&state->scheduler, broker);
    state->recaller = recaller_new();
}

static void on_turn(struct broker *broker)
{
    recaller_turn(broker);
}

static void on_tick(struct broker *broker)
{
    receipts_tick(broker);
    recaller_tick(broker);
}

static void on_publish(struct broker *broker)
{
    scheduler_tick(&broker->produce->scheduler);
}

static void on_close(struct broker *broker)
{
    ASSERT(broker->produce->home_sends.count == 0);
    ASSERT(broker->produce->reply_searches.count == 0);
    recaller_free(broker);
    buf_close(&broker->produce->receipts.held);
    send_scratch_close(&broker->produce->send_scratch);
}

const struct service produce_service = {on_open, on_turn, NULL, on_tick, on_publish,
                                        NULL,    NULL,    NULL, on_close};
