/* A topic may be restored into the running cluster that the backup is from. That cluster's newest
 * changes, such as the topic's deletion, may not be archived yet, so these functions have its
 * leaders upload them first. Functions that return an enum cli_exit have reported any failure. */
#ifndef BROKER_FEATURES_BACKUP_TOOLS_RUNNING_CLUSTER_H
#define BROKER_FEATURES_BACKUP_TOOLS_RUNNING_CLUSTER_H

#include "admin/cluster/brokers.h"
#include "broker/features/backup/tools/source.h"

struct running_group {
    const struct broker_data *broker;
    bool responded;
    bool waiting;
    uint64_t lineage;    /* The id of the group's backup; 0: it has none. */
    uint64_t cluster_id; /* 0: not known. */
    /* The time at which the leader was asked, and the entry that the backup must reach to be
     * complete until then; time 0: not known. */
    struct statement asked;
};

/* Valid when zeroed. */
struct running_cluster {
    struct running_group *groups;
    size_t count;
    bool is_source;
};

/* Asks the leader of every wanted group to upload its log, and waits while the uploads make
 * progress. Call it before source_list(). A failure shows only in running_cluster_match() and
 * running_cluster_check(). Borrows `brokers`. */
void running_cluster_flush(struct running_cluster *running, struct backup_source *source,
                           const struct brokers *brokers);
void running_cluster_close(struct running_cluster *running);

/* Checks that each running group has a backup among the chosen ones. Call it after
 * source_choose(). */
enum cli_exit running_cluster_match(struct running_cluster *running, struct backup_source *source);

/* Marks an opened log as complete up to the time at which its leader was asked, if it has all
 * entries that the leader reported. Otherwise it rejects a log that ends before the requested time,
 * unless --accept-loss is given. */
enum cli_exit running_cluster_check(const struct running_cluster *running,
                                    struct backup_source *source, struct archived_log *log);

#endif
