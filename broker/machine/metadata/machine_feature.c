/* Applies and stores the feature level. The store has a row for it only above level 1, so that a
 * level 1 store keeps the format of the release that wrote it. */
#include "broker/machine/state/feature.h"

#include "broker/machine/delays/timer_index.h"
#include "broker/machine/machine_internal.h"
#include "broker/machine/metadata/lives.h"
#include "broker/machine/metadata/machine_item.h"
#include "broker/machine/segments/imports.h"
#include "common/base/bytes.h"
#include "common/base/scoped.h"

enum { ROW_SIZE = 4 };

uint32_t machine_feature_level(const struct machine *machine)
{
    return machine->feature_level;
}

void apply_feature_level(struct machine *machine, const struct operation *operation,
                         struct operation_result *result)
{
    uint32_t level = operation->feature_level;
    (void)result;
    if (level >= FEATURE_LEVEL_3 && machine->feature_level < FEATURE_LEVEL_3) {
        commit_history_begin(machine);
        topics_mark_ignored_retention(machine);
        items_begin(machine);
    }
    bool reaches_4 = level >= FEATURE_LEVEL_4 && machine->feature_level < FEATURE_LEVEL_4;
    if (reaches_4) {
        timer_index_begin(machine);
        if (lite_has_lmqs(machine)) {
            lmq_horizon_renew(machine);
        }
        note_stale_commit(machine);
    }
    bool reaches_5 = level >= FEATURE_LEVEL_5 && machine->feature_level < FEATURE_LEVEL_5;
    if (level > machine->feature_level) {
        machine->feature_level = level;
        machine->dirty_size += ROW_SIZE;
    }
    if (reaches_4) {
        lives_begin(machine);
        senders_begin(machine);
    }
    if (reaches_5) {
        imports_begin(machine);
    }
}

enum status feature_level_load(struct machine *machine)
{
    SCOPED(buf_close) struct buf value = {0};
    struct key key = key_family_first(KEY_FEATURE_LEVEL);
    enum status status = kv_get(machine->kv, key_slice(&key), &value);
    if (status != STATUS_OK) {
        machine->feature_level = FEATURE_LEVEL_1;
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    machine->feature_level = value.size == ROW_SIZE ? le32_get(value.data) : 0;
    if (machine->feature_level <= FEATURE_LEVEL_1) {
        return STATUS_CORRUPT;
    }
    return machine->feature_level > FEATURE_LEVEL_SUPPORTED ? STATUS_REFUSED : STATUS_OK;
}

void feature_level_checkpoint(const struct machine *machine, struct kv_batch *batch)
{
    if (machine->feature_level > FEATURE_LEVEL_1) {
        uint8_t row[ROW_SIZE];
        struct key key = key_family_first(KEY_FEATURE_LEVEL);
        le32_put(row, machine->feature_level);
        kv_batch_put(batch, key_slice(&key), slice_of(row, sizeof row));
    }
}
