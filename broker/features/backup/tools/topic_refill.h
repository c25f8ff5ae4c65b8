/* Sends what a restored state holds of a topic to a running broker group. */
#ifndef BROKER_FEATURES_BACKUP_TOOLS_TOPIC_REFILL_H
#define BROKER_FEATURES_BACKUP_TOOLS_TOPIC_REFILL_H

#include "admin/cluster/brokers.h"
#include "broker/features/backup/io/restore/restored_state.h"
#include "broker/features/backup/tools/source.h"

/* One broker group's part of the topic. */
struct topic_part {
    struct archived_log log;
    struct restore_point point;
    struct restored_state state;
    const struct topic *topic; /* Of that state; NULL: the group did not have it. */
    const struct broker_data *target;
    bool begun;          /* The target has the new topic, from a restore that was interrupted. */
    bool published;      /* That one had opened it to clients. */
    bool marked;         /* It has ATTRIBUTE_RESTORE. */
    uint64_t messages;   /* That were sent. */
    uint64_t renumbered; /* Of those: behind a gap in their queue, and so at a lower offset. */
};

/* The value of ATTRIBUTE_RESTORE: BACKUP-ENTRY-TOPIC, the last being a checksum of its name.
 * RESTORE_FILLING follows until the topic is opened. */
struct restore_mark {
    char text[48];
};
struct restore_mark restore_mark_of(uint64_t lineage, uint64_t index, struct slice topic);
/* The entry, if the mark is of that backup and topic; otherwise 0. */
uint64_t restore_mark_index(struct slice mark, uint64_t lineage, struct slice topic);
bool restore_mark_is_filling(struct slice mark);

/* Check that the archive has the part's history. Then create the topic of --as closed to clients,
 * fill it, give it the original's settings, and remove its mark. Failures are reported. */
enum cli_exit topic_part_check(struct backup_source *source, const struct topic_part *part);
enum cli_exit topic_part_create(struct backup_source *source, struct topic_part *part);
enum cli_exit topic_part_refill(struct backup_source *source, struct topic_part *part);
enum cli_exit topic_part_publish(struct backup_source *source, const struct topic_part *part);
enum cli_exit topic_part_unmark(struct backup_source *source, const struct topic_part *part);

#endif
