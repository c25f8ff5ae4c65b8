/* What the archive holds of one lineage, by its listings alone. Blocking; any thread. Errors are
 * those of archive.h. */
#ifndef BROKER_FEATURES_BACKUP_IO_INVENTORY_H
#define BROKER_FEATURES_BACKUP_IO_INVENTORY_H

#include "broker/features/backup/io/backup_names.h"
#include "raft-glue/replica_export.h"

/* Of runs, and of checkpoints. Later ones are left out until the earlier ones are deleted. */
enum { INVENTORY_MAX = 65536 };

/* Entries that are archived without a gap. */
struct log_run {
    uint64_t first;
    uint64_t last;
    uint64_t position; /* Of the first frame. */
    uint64_t time_ms;  /* The latest of its entries. */
};

struct stored_checkpoint {
    struct checkpoint_object name; /* Its `parts` is 0 if only parts of an image are there. */
    uint64_t parts_found;
};

/* Zero it, and set the callback if it is wanted. */
struct inventory {
    /* Sees each object of the log, ascending by first entry. */
    void (*on_log)(void *context, const struct log_object *object);
    void *context;
    struct log_run *runs; /* Ascending, as are the checkpoints. */
    size_t run_count;
    struct stored_checkpoint *checkpoints;
    size_t checkpoint_count;
    uint64_t size; /* Stored bytes. */
    bool partial;  /* INVENTORY_MAX was reached. */
};

/* Close it after an error too. */
WARN_UNUSED enum status inventory_take(struct archive *archive, struct object_call *call,
                                       const struct backup_place *place,
                                       struct inventory *inventory);
void inventory_close(struct inventory *inventory);

static inline bool checkpoint_is_complete(const struct stored_checkpoint *checkpoint)
{
    return checkpoint->name.parts != 0 && checkpoint->parts_found == checkpoint->name.parts;
}

/* The run that holds this entry, or NULL. */
const struct log_run *inventory_run_of(const struct inventory *inventory, uint64_t index);

/* The run that continues a checkpoint; NULL unless the checkpoint can be restored. */
const struct log_run *inventory_run_after(const struct inventory *inventory,
                                          const struct stored_checkpoint *checkpoint);

/* The oldest checkpoint that can be restored, or NULL. */
const struct stored_checkpoint *inventory_oldest(const struct inventory *inventory);

/* The time of the newest archived entry; 0 if there is none. */
uint64_t inventory_newest_ms(const struct inventory *inventory);

/* Says whether a listed object is to be deleted. The first that is not ends the deletion. */
typedef bool doomed_cb(const void *context, const char *key);

/* Deletes the objects below a prefix in their order, or all if `doomed` is NULL. */
WARN_UNUSED enum status backup_remove(struct archive *archive, struct object_call *call,
                                      const char *prefix, doomed_cb *doomed, const void *context);

/* Deletes all of a lineage, its history included. The signatures go last, so that an interrupted
 * deletion is still listed. */
WARN_UNUSED enum status backup_remove_lineage(struct archive *archive, struct object_call *call,
                                              const struct backup_place *place);

#endif
