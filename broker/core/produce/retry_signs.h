/* Tells a producer's retry of a timer from an application's repeat (decision 0086). Pure; nothing
 * fails; one thread. */
#ifndef BROKER_CORE_PRODUCE_RETRY_SIGNS_H
#define BROKER_CORE_PRODUCE_RETRY_SIGNS_H

#include "common/remoting/message.h"

enum {
    RETRY_BUDGET_MS = 15000, /* Three attempts of three seconds, and a failover. */
    PROMPT_ACK_MS = 1000,    /* From the store time on. */
};

/* The delayed messages that this process has acknowledged promptly, and the connections that closed
 * right after such a response. Zero is empty. Bounded: it forgets the oldest. */
struct prompt_acks {
    struct ack_run *runs;
    uint64_t count;
    int64_t next_number;
    struct ack_break *breaks;
    uint64_t break_count;
};

/* `number` counts the group's delayed messages. */
void prompt_acks_add(struct prompt_acks *acks, uint64_t position, int64_t number);
/* A connection has closed. Its latest response was for a message of that store time. */
void prompt_acks_break(struct prompt_acks *acks, struct host host, uint64_t stored_ms);
/* Did its producer get the response, unless the network dropped it silently? */
bool prompt_acks_have(const struct prompt_acks *acks, uint64_t position, struct host host,
                      uint64_t stored_ms);
void prompt_acks_close(struct prompt_acks *acks);

/* Of a message that equals a recalled timer. */
struct retry_signs {
    int64_t born_ms;
    int64_t recalled_born_ms;
    int64_t held_ms;    /* By how much longer than the recalled one it took to reach a log. */
    uint64_t fired_ms;  /* 0: it waits. */
    uint64_t window_ms; /* Its topic's. */
    bool same_due_time;
    bool same_group;
    bool acknowledged; /* Promptly; false if unknown. */
};

enum likeness {
    LIKENESS_OTHER,  /* A send of its own. */
    LIKENESS_COPY,   /* An attempt of the recalled send. */
    LIKENESS_EITHER, /* Only the application knows. */
};

enum likeness retry_signs_judge(const struct retry_signs *signs);

#endif
