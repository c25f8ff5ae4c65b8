/* Slows down the guessing of secrets: a source may fail `burst` times at once, and then once per
 * interval. Its size is fixed, so sources whose hashes collide share an allowance. Times are
 * monotonic milliseconds. Pure; not thread-safe. */
#ifndef COMMON_BASE_SECURITY_LOGIN_THROTTLE_H
#define COMMON_BASE_SECURITY_LOGIN_THROTTLE_H

#include "common/base/buf.h"

enum { LOGIN_THROTTLE_SLOTS = 1024 };

/* The owner sets `burst` and `interval_ms`, and zeroes the rest. */
struct login_throttle {
    uint32_t burst;
    uint32_t interval_ms;
    uint64_t forgiven_ms[LOGIN_THROTTLE_SLOTS]; /* When each slot regains its whole allowance. */
};

/* How long the source must wait before its next attempt is checked; 0: not at all. */
uint64_t login_throttle_delay_ms(const struct login_throttle *throttle, struct slice source,
                                 uint64_t now_ms);
void login_throttle_fail(struct login_throttle *throttle, struct slice source, uint64_t now_ms);
/* Takes back one failure, for callers that count an attempt before its result is known. */
void login_throttle_refund(struct login_throttle *throttle, struct slice source);

#endif
