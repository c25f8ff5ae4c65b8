/* A clock whose monotonic time is an event loop's, and so advances once per iteration. Use it only
 * on that loop's thread. */
#ifndef COMMON_NET_LOOP_CLOCK_H
#define COMMON_NET_LOOP_CLOCK_H

#include "common/base/clock.h"

#include <uv.h>

/* Borrows the loop. */
struct clock loop_clock(uv_loop_t *loop);

#endif
