#include "broker/host/restore/restored_replica.h"

#include "broker/host/restore/restored_state.h"
#include "broker/host/storage/group_data.h"
#include "broker/host/storage/tree.h"
#include "broker/machine/items.h"
#include "broker/machine/mirror.h"
#include "common/base/random.h"
#include "raft-glue/replica_import.h"

#include <inttypes.h>
#include <stdio.h>

struct writing {
    struct restored_state state;
    struct replica_import *import;
    struct object_call *call;
    struct buf entry;
};

static enum status explain(struct object_call *call, enum status status)
{
    return status == STATUS_OK
               ? status
               : object_fail(call, status, "cannot write the restored log: %s",
                             status == STATUS_DISK_FULL   ? "the disk is full"
                             : status == STATUS_MALFORMED ? "its entries do not fit together"
                                                          : status_text(status));
}

static enum status on_entry(void *context, const struct log_frame *frame, struct slice payload)
{
    struct writing *writing = context;
    return explain(writing->call, replica_import_copy(writing->import, frame, payload));
}

/* Only the part that the final state needs, which may be much less than its checkpoint did. */
static enum status copy_log(struct writing *writing, const struct archived_log *source,
                            uint64_t last)
{
    uint64_t position = segment_first_frame(machine_cut_done(writing->state.machine).log_first);
    size_t rank = archived_log_rank_at(source, position);
    if (rank == 0 || source->objects[rank - 1].position != position) {
        return object_fail(writing->call, STATUS_NOT_FOUND,
                           "the archive lacks the log at position %" PRIu64, position);
    }
    return archived_log_walk(source, source->objects[rank - 1].first, last, on_entry, writing);
}

/* Its time is the state's, so that all members write the same bytes. */
static enum status commit_entry(struct writing *writing)
{
    struct replica_entry entry;
    entry_finish(&writing->entry, machine_clock_ms(writing->state.machine));
    enum status status = explain(
        writing->call, replica_import_command(writing->import, buf_slice(&writing->entry), &entry));
    if (status == STATUS_OK) {
        status = restored_state_apply(&writing->state, entry.index, entry.position, entry.payload);
    }
    buf_clear(&writing->entry);
    entry_begin(&writing->entry);
    return status;
}

/* These name nodes and the numbers of groups. A new record begins from the configuration, and the
 * groups report their items again. */
static enum status drop_topology(struct writing *writing, enum item_class class)
{
    enum status status = STATUS_OK;
    uint64_t sequence = 0;
    const struct item *item;
    while (status == STATUS_OK &&
           (item = machine_item_next(writing->state.machine, class, sequence)) != NULL) {
        uint8_t kind = item->node.key.data[0];
        sequence = item->sequence;
        if (kind == ITEM_TOPOLOGY || kind == ITEM_MIRROR || kind == ITEM_INTENT ||
            kind == ITEM_DELETION) {
            entry_put_item(&writing->entry, &(struct operation_item){.mode = ITEM_DROP,
                                                                     .stamp = sequence,
                                                                     .key = item->node.key});
        }
        status = writing->entry.size >= ENTRY_SIZE_TARGET ? commit_entry(writing) : STATUS_OK;
    }
    return status;
}

static enum status take_over(struct writing *writing, const struct replica_restore *restore)
{
    enum status status =
        explain(writing->call, replica_import_take_over(writing->import, restore->term));
    entry_begin(&writing->entry);
    if (restore->group->metadata) {
        status = status == STATUS_OK ? drop_topology(writing, ITEMS_PRIVATE) : status;
    }
    status = status == STATUS_OK ? drop_topology(writing, ITEMS_SHARED) : status;
    entry_put_backup(&writing->entry, &(struct operation_backup){.action = BACKUP_RESTORED});
    status = status == STATUS_OK ? commit_entry(writing) : status;
    status = status == STATUS_OK ? explain(writing->call, replica_import_finish(writing->import))
                                 : status;
    return status == STATUS_OK ? restored_state_flush(&writing->state) : status;
}

static enum status open_import(struct writing *writing, const struct replica_restore *restore)
{
    const struct group_settings *group = restore->group;
    struct replica_member members[MEMBERS_MAX];
    struct random random = random_system();
    char path[GROUP_PATH_SIZE];
    for (size_t i = 0; i < group->member_count; i++) {
        members[i] = (struct replica_member){group->members[i].id, group->members[i].raft_host};
    }
    snprintf(path, sizeof path, "%s/log", restore->directory);
    const struct replica_import_options options = {
        .directory = path,
        .log = restore->log,
        .cluster = name_slice(&restore->settings->cluster),
        .group = name_slice(&group->name),
        .id = restore->settings->node_id,
        .members = members,
        .member_count = group->member_count,
        .disk_number = random_next(&random) | 1,
    };
    enum status status = tree_make(path);
    return explain(writing->call,
                   status == STATUS_OK ? replica_import_open(&options, &writing->import) : status);
}

enum status restored_replica_write(struct replica_restore *restore,
                                   const struct archived_log *source,
                                   const struct restore_point *point)
{
    struct writing writing = {.call = source->call};
    char path[GROUP_PATH_SIZE];
    snprintf(path, sizeof path, "%s/store", restore->directory);
    enum status status = explain(writing.call, tree_make(restore->directory));
    status =
        status == STATUS_OK ? restored_state_open(&writing.state, source, point, path) : status;
    if (status == STATUS_OK) {
        const struct machine *machine = writing.state.machine;
        enum mirror_phase phase = machine_mirror(machine)->phase;
        restore->migrating = machine_gate(machine) != STATUS_OK ||
                             (phase != MIRROR_NONE && phase != MIRROR_FINISHED);
        restore->hash = machine_hash(writing.state.machine);
        status = overdue_find(writing.state.machine, restore->settings, restore->now_ms,
                              &restore->overdue);
        status = status == STATUS_OK
                     ? open_import(&writing, restore)
                     : object_fail(writing.call, status, "cannot read the restored store: %s",
                                   status_text(status));
    }
    status = status == STATUS_OK ? copy_log(&writing, source, point->index) : status;
    status = status == STATUS_OK ? take_over(&writing, restore) : status;
    replica_import_close(writing.import);
    restored_state_close(&writing.state);
    buf_close(&writing.entry);
    return status;
}
