/* Finds Apache's waiting timers. Their topic is in the order of arrival, a long timer recurs in it,
 * and a recall is a message of its own. Each message that a producer sent is a timer, whatever it
 * shares with others. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_PENDING_TIMERS_H
#define BROKER_FEATURES_MIRROR_ENGINE_PENDING_TIMERS_H

#include "broker/features/mirror/engine/pending/waiting.h"

/* Zeroed, it is valid. */
struct timers {
    struct wheel wheel;   /* Set by the owner, before it reads the topic's end. */
    int64_t precision_ms; /* Set by the owner. */
    struct map families;
    size_t count;   /* Of timers. */
    bool cancelled; /* A cancellation has come since the last sweep. */
};

void timers_close(struct timers *timers);

/* In each round: the timer topic, then the sweep. */
void timers_visit(struct timers *timers, struct outlet *outlet, const struct message *timer);
void timers_sweep(struct timers *timers, struct outlet *outlet);

/* A timer that was due by until_ms may have fired although the wheel does not say so. Sets doubt_ms
 * of the queues to look in; timers_found() takes their messages. */
void timers_doubt(const struct timers *timers, const struct outlet *outlet, int64_t until_ms);
void timers_found(struct timers *timers, struct outlet *outlet, const struct message *message);

#endif
