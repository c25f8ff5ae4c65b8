#include "common/remoting/attributes/retry_policy.h"

#include "common/base/check.h"

#include <string.h>

bool retry_policy_valid(const struct retry_policy *policy)
{
    if (policy->count > RETRY_POLICY_VALUES_MAX) {
        return false;
    }
    for (uint32_t i = 0; i < policy->count; i++) {
        if (policy->values[i] > RETRY_POLICY_DELAY_MAX_MS) {
            return false;
        }
    }
    switch (policy->type) {
    case RETRY_POLICY_DEFAULT:
        return policy->count == 0;
    case RETRY_POLICY_CUSTOMIZED:
        return policy->count > 0;
    case RETRY_POLICY_EXPONENTIAL:
        return policy->count == RETRY_EXPONENTIAL_VALUES && policy->values[RETRY_MULTIPLIER] > 0;
    }
    return false;
}

bool retry_policy_equals(const struct retry_policy *a, const struct retry_policy *b)
{
    return a->type == b->type && a->count == b->count &&
           memcmp(a->values, b->values, a->count * sizeof a->values[0]) == 0;
}

uint64_t retry_policy_delay_ms(const struct retry_policy *policy, uint32_t retries)
{
    enum { DOUBLINGS_MAX = 32 }; // Enough multiplications to reach any maximum delay.
    ASSERT(policy->count > 0);
    if (policy->type == RETRY_POLICY_CUSTOMIZED) {
        return policy->values[retries < policy->count ? retries : policy->count - 1];
    }
    uint64_t delay = policy->values[RETRY_INITIAL_MS];
    uint64_t max = policy->values[RETRY_MAX_MS];
    for (uint32_t i = 0; i < retries && i < DOUBLINGS_MAX && delay < max; i++) {
        delay *= policy->values[RETRY_MULTIPLIER];
    }
    return delay < max ? delay : max;
}
