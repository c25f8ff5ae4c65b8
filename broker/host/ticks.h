/* When a group's next tick is due. All groups tick at the same moments, so that one wake-up serves
 * them, and an idle one dozes: it leaves most of them out, and sends fewer heartbeats. Loop thread
 * only. */
#ifndef BROKER_HOST_TICKS_H
#define BROKER_HOST_TICKS_H

#include <stdbool.h>
#include <uv.h>

struct group_host;

struct ticks {
    uv_timer_t timer;
    uv_timer_cb on_tick;
    bool dozes;
    uint64_t activity;  /* Changes with each request, entry and leader. */
    uint64_t active_ms; /* Loop time of the last tick that saw a change. */
};

/* The timer's data is the host. The caller closes it. */
void ticks_start(struct group_host *host, uv_timer_cb on_tick);

/* Call it in each tick. */
void ticks_await_next(struct group_host *host);

/* Call it in each tick of an open group, after it has followed its node's view. */
void ticks_pace_heartbeats(struct group_host *host);

/* Call it at the end of each turn: a group that has had something to do stops dozing. */
void ticks_turn_end(struct group_host *host);

#endif
