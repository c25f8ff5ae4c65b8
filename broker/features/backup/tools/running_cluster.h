/* The cluster into which a topic is restored may be the one that the backup is of. Its newest
 * changes, such as the topic's deletion, are then still on its disks only. Functions that return an
 * enum cli_exit have reported any failure. */
#ifndef BROKER_FEATURES_BACKUP_TOOLS_RUNNING_CLUSTER_H
#define BROKER_FEATURES_BACKUP_TOOLS_RUNNING_CLUSTER_H

#include "admin/cluster/brokers.h"
#include "broker/features/backup/tools/source.h"

struct running_group {
    const struct broker_data *broker;
    bool responded;
    bool waiting;
    uint64_t lineage;       /* Of its backup; 0: it has none. */
    uint64_t cluster_id;    /* 0: not known. */
    struct statement asked; /* What its leader had when it was asked; time 0: not known. */
};

/* Valid when zeroed. */
struct running_cluster {
    struct running_group *groups;
    size_t count;
    bool is_source;
};

/* Before source_list(): has every wanted group's leader upload its log, and waits while that makes
 * progress. A failure shows only in the next two. Borrows `brokers`. */
void running_cluster_flush(struct running_cluster *running, struct backup_source *source,
                           const struct brokers *brokers);
void running_cluster_close(struct running_cluster *running);

/* After source_choose(): does each running group have a backup among the chosen? */
enum cli_exit running_cluster_match(struct running_cluster *running, struct backup_source *source);

/* Gives an opened log its leader's word as its statement. At the newest point, it rejects a log
 * that lacks what the leader had, unless --accept-loss is given. */
enum cli_exit running_cluster_check(const struct running_cluster *running,
                                    struct backup_source *source, struct archived_log *log);

#endif
