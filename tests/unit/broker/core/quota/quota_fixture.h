/* Setting quotas in the secured fixture. */
#ifndef TESTS_UNIT_BROKER_CORE_QUOTA_QUOTA_FIXTURE_H
#define TESTS_UNIT_BROKER_CORE_QUOTA_QUOTA_FIXTURE_H

#include "common/remoting/codes.h"
#include "common/remoting/extension.h"
#include "tests/unit/broker/core/access/secured_fixture.h"

enum { BUSY = RESPONSE_SYSTEM_BUSY };

/* An empty name is the default. */
static inline void try_quota(const char *scope, const char *name, const char *limits, int32_t code)
{
    harness_send(admin, REQUEST_RAFTMQ_SET_QUOTA, 1, 0, NO_BODY, "scope", scope, "name", name,
                 "limits", limits, NULL);
    expect_code(admin, code);
}

static inline void set_quota(const char *scope, const char *name, const char *limits)
{
    try_quota(scope, name, limits, 0);
}

static inline void depose(void)
{
    broker_on_state(&leader->broker, &(struct replica_state){.role = REPLICA_FOLLOWER, .term = 2});
}

static inline void elect(void)
{
    broker_on_state(&leader->broker,
                    &(struct replica_state){.role = REPLICA_LEADER, .term = 3, .leader_id = 1});
    harness_commit(harness);
}

#endif
