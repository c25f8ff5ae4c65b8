#include "broker/core/observe/loss_json.h"

#include "broker/core/broker.h"

/* Names the state before the first deletion or, once that has left the restore window, before the
 * last one. `restore topic` leaves out half messages. */
static void put_restore_point(const struct broker *broker, const struct loss *loss,
                              struct json_writer *json)
{
    uint64_t window_ms = broker->settings->archive.restore_window_ms;
    uint64_t now_ms = broker_now_ms(broker);
    uint64_t deleted_ms = loss->began_ms + window_ms > now_ms ? loss->began_ms : loss->deleted_ms;
    if (broker->settings->archive.enabled && !broker->settings->archive.options.read_only &&
        loss->owner.kind != WORK_TRANSACTIONS && loss->owner.topic.size > 0 &&
        deleted_ms + window_ms > now_ms) {
        json_member_int(json, "restorePoint", (int64_t)deleted_ms - 1);
        json_member_int(json, "restoreByTime", (int64_t)(deleted_ms + window_ms));
    }
}

void loss_put(const struct broker *broker, const struct loss *loss, struct json_writer *json)
{
    json_member_text(json, "work", slice_text(work_kind_name(loss->owner.kind)));
    json_member_text(json, "rule", slice_text(loss_rule_name(loss->eviction.rule)));
    json_member_int(json, "count", (int64_t)loss->count);
    json_member_int(json, "firstStoredTime", (int64_t)loss->eviction.first_ms);
    json_member_int(json, "lastStoredTime", (int64_t)loss->eviction.last_ms);
    json_member_int(json, "firstDeletedTime", (int64_t)loss->began_ms);
    json_member_int(json, "lastDeletedTime", (int64_t)loss->deleted_ms);
    put_restore_point(broker, loss, json);
}
