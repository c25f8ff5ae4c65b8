#include "broker/core/stats/deadline_json.h"

#include "broker/machine/consumers/losses.h"

void deadline_put(struct json_writer *json, uint64_t deadline_ms, enum loss_rule rule,
                  uint64_t now_ms)
{
    if (deadline_ms == 0) {
        return;
    }
    json_member_int(json, "deadlineTime", (int64_t)deadline_ms);
    json_member_text(json, "deadlineRule", slice_text(loss_rule_name(rule)));
    json_member_bool(json, "deadlineForecast", rule == LOSS_BY_SIZE || rule == LOSS_BY_DISK);
    json_member_bool(json, "deadlinePassed", deadline_ms <= now_ms);
}
