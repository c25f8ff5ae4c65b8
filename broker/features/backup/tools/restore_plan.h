/* What a restore of a cluster takes from the archive. Every node makes the plan for itself, and its
 * point proves that all have made the same one. */
#ifndef BROKER_FEATURES_BACKUP_TOOLS_RESTORE_PLAN_H
#define BROKER_FEATURES_BACKUP_TOOLS_RESTORE_PLAN_H

#include "broker/features/backup/tools/source.h"

struct planned_group {
    struct archived_log log;
    struct restore_point point;
    uint64_t complete_ms; /* See source_complete_ms(). */
    bool spent;           /* A later backup shows that the group has run from this point. */
    bool late;            /* A running member shows it, so this node can catch up. */
};

struct restore_plan {
    size_t count;
    struct planned_group *groups;
    uint64_t term;         /* In which the restored groups begin. */
    char point[64];        /* TIME-TERM-HASH: the value of --point. */
    uint64_t later_backup; /* Of one of the groups, in a cluster of this name; 0: none. */
};

/* Follows --point, if that is given. Failures are reported. Always end with restore_plan_close().
 */
enum cli_exit restore_plan_make(struct backup_source *source, struct restore_plan *plan);
void restore_plan_close(struct restore_plan *plan);

/* NULL if the plan leaves the group out. */
struct planned_group *restore_plan_find(const struct restore_plan *plan, const char *group);

struct machine;
struct topology;
struct topology_group;

/* From a state of the metadata group. *topology stays empty if the record had none.
 * Errors: STATUS_NOT_SUPPORTED. */
WARN_UNUSED enum status recorded_topology(const struct machine *machine, struct object_call *call,
                                          struct topology *topology);
/* Is a backup of the cluster incomplete without this group? */
bool group_needs_backup(const struct topology_group *group);
/* Did the group belong to the cluster at the source's time, of which that is the topology? */
bool group_existed(const struct backup_source *source, const struct topology *topology,
                   const struct signature *signature);

#endif
