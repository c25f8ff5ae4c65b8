/* Finds Apache's waiting timer messages. The timer topic is in order of arrival, Apache appends a
 * long timer to it again from time to time (rolling), and a recall is a separate message. Each
 * message that a producer sent is a timer, even if it equals others. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_PENDING_TIMERS_H
#define BROKER_FEATURES_MIRROR_ENGINE_PENDING_TIMERS_H

#include "broker/features/mirror/engine/pending/waiting.h"

/* A zeroed struct is valid. */
struct timers {
    struct wheel wheel;   /* Set by the caller, before it reads the timer topic's end. */
    int64_t precision_ms; /* Set by the caller: the source's timerPrecisionMs. */
    struct map families;
    size_t count;   /* The number of timers in `families`. */
    bool cancelled; /* A recall has been read since the last timers_sweep(). */
};

void timers_close(struct timers *timers);

/* In each round, call timers_visit() for each new message of the timer topic, then
 * timers_sweep(). */
void timers_visit(struct timers *timers, struct outlet *outlet, const struct message *timer);
void timers_sweep(struct timers *timers, struct outlet *outlet);

/* Marks the queues into which a timer may have fired although the wheel does not show it, by
 * setting their doubt_ms. That covers the timers due by until_ms. Pass those queues' messages to
 * timers_found(). */
void timers_doubt(const struct timers *timers, const struct outlet *outlet, int64_t until_ms);
void timers_found(struct timers *timers, struct outlet *outlet, const struct message *message);

#endif
