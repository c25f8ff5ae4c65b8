/* Writes a group's data directory from a backup. Blocking; one thread. */
#ifndef BROKER_FEATURES_BACKUP_IO_RESTORE_RESTORED_REPLICA_H
#define BROKER_FEATURES_BACKUP_IO_RESTORE_RESTORED_REPLICA_H

#include "broker/core/config/settings.h"
#include "broker/features/backup/io/pack_survey.h"
#include "broker/features/backup/io/restore/overdue.h"
#include "broker/features/backup/io/restore/restore_point.h"

struct replica_restore {
    const struct settings *settings;
    const struct group_settings *group; /* Its members become the voters. */
    const struct log *log;
    bool accept_loss;          /* Of history. Otherwise that is STATUS_NOT_FOUND. */
    bool late;                 /* Other members have begun from this point. */
    struct pack_losses losses; /* A result. */
    const char *directory;     /* Is created, and must not exist. */
    uint64_t term;             /* Above the point's, and equal on all members. */
    uint64_t now_ms;           /* Wall clock. */
    struct slice groups;       /* As in takeover.h. */
    /* Results: */
    uint64_t hash;          /* machine_hash() at the point. */
    bool migrating;         /* The group was a mirror, or fenced for one. */
    struct overdue overdue; /* The caller closes it. */
};

/* Whether a restore corrects running consumers and pauses retention. That needs feature level 4. */
bool restore_forks(const struct settings *settings);

/* The log ends as takeover.h says.
 * Errors: as restored_state_open(); the directory is then of no use. */
WARN_UNUSED enum status restored_replica_write(struct replica_restore *restore,
                                               const struct archived_log *source,
                                               const struct restore_point *point);

#endif
