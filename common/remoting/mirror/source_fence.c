#include "common/remoting/mirror/source_fence.h"

const struct fence_setting fence_settings[FENCE_SETTING_COUNT] = {
    // Without it, a slave rejects pulls.
    {"slaveReadEnable", "true", "false", LEVEL_HOLD, false},
    // The wheel would notice the change of role, and fire timers twice after an abort.
    {"timerStopEnqueue", "true", "false", LEVEL_HOLD, false},
    // It would drop a timer after three rejections.
    {"timerEnableRetryUntilSuccess", "true", "false", LEVEL_HOLD, false},
    // It would drop the retry of an unacknowledged pop.
    {FENCE_REVIVALS, "-1", "10000", LEVEL_HOLD, false},
    // The check-back would spin on the copy that it cannot write. An elected replica would repeat
    // the commits of last_commits.h.
    {FENCE_CHECK_BACKS, FENCE_YEAR_2100, "6000", LEVEL_HOLD, true},
    // It would drop the outcomes that it has collected.
    {FENCE_BATCH_INTERVAL, "1", "3000", LEVEL_HOLD, true},
    // An election resets the role, but not this.
    {FENCE_SENDS, FENCE_YEAR_2100, "0", LEVEL_CLOSE, true},
    {FENCE_ROLE, "SLAVE", "ASYNC_MASTER", LEVEL_STOP, false},
};
