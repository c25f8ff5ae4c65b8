/* Recognizes rivals: other copies of a group that write to the group's backup. A rival is a cluster
 * that was started from copied disks, or the members that an unsafe recovery has left behind.
 * Pure. */
#ifndef BROKER_FEATURES_BACKUP_IO_RIVALS_H
#define BROKER_FEATURES_BACKUP_IO_RIVALS_H

#include "broker/features/backup/state/backup_state.h"

/* The evidence that another copy of the group writes to the backup. Zero it and set `known`. */
struct rivals {
    const struct machine_backup *known; /* The replicated backup state when the listing began. */
    bool found;
    /* For each leader in known->writers, the last entry that it has uploaded. Unless another copy
     * wrote it, that entry has the same term in this replica's log. */
    struct {
        uint64_t index;
        uint64_t term;
    } reached[BACKUP_WRITERS_MAX];
};

/* Notes a listed object that `writer` uploaded and that ends with the entry at `index` and `term`.
 * Pass index 0 for an object in catalog/. */
void rivals_note(struct rivals *rivals, struct backup_writer writer, uint64_t index, uint64_t term);

/* Returns whether the noted objects show that another copy of the group writes to the backup.
 * term_of() returns the term of an entry in the local log, or 0 if the entry was trimmed. */
bool rivals_exist(const struct rivals *rivals, uint64_t (*term_of)(void *context, uint64_t index),
                  void *context);

/* Returns whether this uploading leader is older than the last BACKUP_WRITERS_MAX, which are all
 * that the state remembers. */
bool writer_is_forgotten(const struct machine_backup *known, struct backup_writer writer);

#endif
