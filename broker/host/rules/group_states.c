#include "broker/host/rules/group_states.h"

#include "common/base/states.h"

static const struct state_rule stopping_rules[] = {
    [NOT_OPEN] = {"not open", STATE_BIT(RUNNING)},
    [RUNNING] = {"running", STATE_BIT(TRANSFERRING) | STATE_BIT(CLOSING_NETWORK)},
    [TRANSFERRING] = {"transferring", STATE_BIT(CLOSING_NETWORK)},
    [CLOSING_NETWORK] = {"closing the network", STATE_BIT(CLOSING_REPLICA)},
    [CLOSING_REPLICA] = {"closing the replica", STATE_BIT(CHECKPOINTING)},
    [CHECKPOINTING] = {"checkpointing", STATE_BIT(STOPPED)},
    [STOPPED] = {"stopped", STATE_BIT(RUNNING)},
};

/* The transitions allowed from every state: the replica opens, its data is superseded, or an
 * operator makes it the only member. */
#define ALWAYS                                                                                     \
    (STATE_BIT(RECOVERY_NONE) | STATE_BIT(RECOVERY_SUPERSEDED) | STATE_BIT(RECOVERY_ALONE))

/* The allowed transitions. A corrupt replica moves on to its remedy only with the leader's
 * permission to go offline. */
static const struct state_rule recovery_rules[] = {
    [RECOVERY_NONE] = {"none", ALWAYS | STATE_BIT(RECOVERY_STORE_CORRUPT) |
                                   STATE_BIT(RECOVERY_LOG_CORRUPT) | STATE_BIT(RECOVERY_REOPEN) |
                                   STATE_BIT(RECOVERY_CATCH_UP)},
    [RECOVERY_STORE_CORRUPT] = {"store corrupt", ALWAYS | STATE_BIT(RECOVERY_LOG_CORRUPT) |
                                                     STATE_BIT(RECOVERY_CATCH_UP) |
                                                     STATE_BIT(RECOVERY_REBUILD_STORE)},
    [RECOVERY_LOG_CORRUPT] = {"log corrupt",
                              ALWAYS | STATE_BIT(RECOVERY_CATCH_UP) | STATE_BIT(RECOVERY_REPLACE)},
    [RECOVERY_REOPEN] = {"reopen", ALWAYS | STATE_BIT(RECOVERY_CATCH_UP)},
    [RECOVERY_CATCH_UP] = {"catch up", ALWAYS},
    [RECOVERY_REBUILD_STORE] = {"rebuild the store", ALWAYS},
    [RECOVERY_REPLACE] = {"replace", ALWAYS},
    [RECOVERY_SUPERSEDED] = {"superseded", ALWAYS},
    [RECOVERY_ALONE] = {"alone", ALWAYS},
};

void stopping_move(enum stopping *state, enum stopping to)
{
    state_check(stopping_rules, *state, to);
    *state = to;
}

void recovery_move(enum recovery *state, enum recovery to)
{
    state_check(recovery_rules, *state, to);
    *state = to;
}

void recovery_escalate(enum recovery *state, enum recovery to)
{
    if (to > *state) {
        recovery_move(state, to);
    }
}
