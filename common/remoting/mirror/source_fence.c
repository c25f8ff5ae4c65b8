#include "common/remoting/mirror/source_fence.h"

const struct fence_setting fence_settings[FENCE_SETTING_COUNT] = {
    // The fence makes the master a slave, which would reject pulls without this setting.
    {"slaveReadEnable", "true", "false", LEVEL_HOLD, false},
    // Pause Apache's timer wheel, which would notice the change of role and fire timers twice after
    // an abort.
    {"timerStopEnqueue", "true", "false", LEVEL_HOLD, false},
    // Without this, Apache drops a timer message after three rejected attempts to store it.
    {"timerEnableRetryUntilSuccess", "true", "false", LEVEL_HOLD, false},
    // Pause the revival of unacknowledged pops, whose retries a fenced broker would drop.
    {FENCE_REVIVALS, "-1", "10000", LEVEL_HOLD, false},
    // Pause check-backs. They would spin on a copy of the half message that they cannot write, and
    // an elected replica would repeat the commits that last_commits.h describes.
    {FENCE_CHECK_BACKS, FENCE_YEAR_2100, "6000", LEVEL_HOLD, true},
    // Write transaction outcomes at once, since a fenced broker would drop those that it has
    // batched.
    {FENCE_BATCH_INTERVAL, "1", "3000", LEVEL_HOLD, true},
    // Reject sends by this setting too, because an election resets brokerRole but not this.
    {FENCE_SENDS, FENCE_YEAR_2100, "0", LEVEL_CLOSE, true},
    {FENCE_ROLE, "SLAVE", "ASYNC_MASTER", LEVEL_STOP, false},
};
