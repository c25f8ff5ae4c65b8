#include "broker/core/read/read_service.h"

#include "broker/core/broker.h"

static void on_open(struct broker *broker)
{
    struct read_state *state = broker->reads = mem_zalloc(sizeof *state);
    cold_reads_init(&state->cold_reads, broker);
    store_reads_init(&state->store_reads);
    key_searches_init(&state->key_searches, broker);
}

static void on_turn(struct broker *broker)
{
    cold_reads_turn(&broker->reads->cold_reads);
    key_searches_turn(&broker->reads->key_searches);
}

static void on_tick(struct broker *broker)
{
    cold_reads_tick(&broker->reads->cold_reads, clock_monotonic_ms(broker->ports->clock));
    store_reads_expire(broker);
}

static void on_stop(struct broker *broker)
{
    store_reads_expire(broker);
    key_searches_close(&broker->reads->key_searches);
    cold_reads_close(&broker->reads->cold_reads);
}

const struct service read_service = {on_open, on_turn, NULL,    on_tick, NULL,
                                     NULL,    NULL,    on_stop, NULL};
