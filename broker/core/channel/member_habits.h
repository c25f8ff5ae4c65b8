/* How one member of a consumer group consumes, in a form that is cheap to compare. Pure. */
#ifndef BROKER_CORE_CHANNEL_MEMBER_HABITS_H
#define BROKER_CORE_CHANNEL_MEMBER_HABITS_H

#include <stdbool.h>
#include <stdint.h>

struct consumer_data;

enum consume_mode {
    CONSUMES_BY_PUSH,
    CONSUMES_BY_PULL, /* The application chooses when to commit, and perhaps its queues. */
    CONSUMES_BY_POP,
    CONSUMES_BY_BROADCAST,
};

struct member_habits {
    enum consume_mode mode;
    uint64_t topics;     /* A digest of its topics, without retry topics; 0: it has named none. */
    uint64_t filters;    /* The same with their filters, whatever the order of the tags. */
    uint64_t changed_ms; /* Monotonic. */
};

/* Take a heartbeat, which may have left out unchanged subscriptions. */
void member_habits_update(struct member_habits *habits, const struct consumer_data *data,
                          bool has_subscriptions, uint64_t now_ms);

#endif
