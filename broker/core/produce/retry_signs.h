/* Tells a producer's retry of a timer from an application's repeat (decision 0086). Pure; nothing
 * fails; one thread. */
#ifndef BROKER_CORE_PRODUCE_RETRY_SIGNS_H
#define BROKER_CORE_PRODUCE_RETRY_SIGNS_H

#include <stdbool.h>
#include <stdint.h>

enum {
    RETRY_BUDGET_MS = 15000, /* Three attempts of three seconds, and a failover. */
    PROMPT_ACK_MS = 1000,    /* From the born time on. */
};

/* The delayed messages that this process has acknowledged promptly. Zero is empty. Bounded: it
 * forgets the oldest. */
struct prompt_acks {
    struct ack_run *runs;
    uint64_t count;
    int64_t next_number;
};

/* `number` counts the group's delayed messages. */
void prompt_acks_add(struct prompt_acks *acks, uint64_t position, int64_t number);
bool prompt_acks_have(const struct prompt_acks *acks, uint64_t position);
void prompt_acks_close(struct prompt_acks *acks);

/* Of a message that equals a recalled timer. */
struct retry_signs {
    int64_t born_ms;
    int64_t recalled_born_ms;
    uint64_t fired_ms;  /* 0: it waits. */
    uint64_t window_ms; /* Its topic's. */
    bool same_due_time;
    bool same_group;
    bool same_connection;
    bool acknowledged; /* Promptly; false if unknown. */
};

bool retry_signs_show_copy(const struct retry_signs *signs);

#endif
