/* Recognizes objects that another copy of a group has written to its lineage: a cluster that was
 * started from copied disks, or the members that an unsafe recovery has left behind. Pure. */
#ifndef BROKER_FEATURES_BACKUP_IO_RIVALS_H
#define BROKER_FEATURES_BACKUP_IO_RIVALS_H

#include "broker/features/backup/state/backup_state.h"

/* Zero it and set `known`. */
struct rivals {
    const struct machine_backup *known; /* The state when the listing began. */
    bool found;
    /* The last entry that each known writer has uploaded, which must be the one in our log. */
    struct {
        uint64_t index;
        uint64_t term;
    } reached[BACKUP_WRITERS_MAX];
};

/* An object by this writer ends with that entry; index 0 for a signature. */
void rivals_note(struct rivals *rivals, struct backup_writer writer, uint64_t index, uint64_t term);

/* term_of() gives the term of an entry of our log, or 0 if that was trimmed. */
bool rivals_exist(const struct rivals *rivals, uint64_t (*term_of)(void *context, uint64_t index),
                  void *context);

/* Has the state forgotten this writer because of its age? */
bool writer_is_forgotten(const struct machine_backup *known, struct backup_writer writer);

#endif
