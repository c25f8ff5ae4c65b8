#include "common/base/security/login_throttle.h"

#include "common/base/map.h"

static size_t slot_of(struct slice source)
{
    return map_hash(source) % LOGIN_THROTTLE_SLOTS;
}

uint64_t login_throttle_delay_ms(const struct login_throttle *throttle, struct slice source,
                                 uint64_t now_ms)
{
    ASSERT(throttle->burst > 0);
    uint64_t allowed_ms = now_ms + (uint64_t)(throttle->burst - 1) * throttle->interval_ms;
    uint64_t forgiven_ms = throttle->forgiven_ms[slot_of(source)];
    return forgiven_ms > allowed_ms ? forgiven_ms - allowed_ms : 0;
}

void login_throttle_fail(struct login_throttle *throttle, struct slice source, uint64_t now_ms)
{
    uint64_t *forgiven_ms = &throttle->forgiven_ms[slot_of(source)];
    *forgiven_ms = (*forgiven_ms > now_ms ? *forgiven_ms : now_ms) + throttle->interval_ms;
}

void login_throttle_refund(struct login_throttle *throttle, struct slice source)
{
    uint64_t *forgiven_ms = &throttle->forgiven_ms[slot_of(source)];
    ASSERT(*forgiven_ms >= throttle->interval_ms);
    *forgiven_ms -= throttle->interval_ms;
}
